package paired

import (
	"flag"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/bench/traffic"
)

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil {
		t.Fatalf("no error, want %q", want)
	}
	if !strings.Contains(err.Error(), want) {
		t.Fatalf("error %q, want %q", err, want)
	}
}

// parseLine parses a commit and the flags that follow it.
func parseLine(line string) (Options, error) {
	args := strings.Fields(line)
	o := Options{Against: args[0]}
	fs := flag.NewFlagSet("compare", flag.ContinueOnError)
	fs.SetOutput(io.Discard)
	o.RegisterFlags(fs)
	if err := fs.Parse(args[1:]); err != nil {
		return o, err
	}
	err := o.Complete(fs)
	return o, err
}

func TestParseFlags(t *testing.T) {
	plain := traffic.Workload{IDs: traffic.GeneratedIDs, Nodes: 1}
	for line, want := range map[string]Options{
		"HEAD": {
			Against: "HEAD", Stores: []string{storeSQLite, storePostgres}, Rates: []int{150, 1000, nearSaturation},
			Pairs: defaultPairs, Duration: defaultDuration, Payload: "filler", Workload: plain,
		},
		"v1 --store postgres --rate saturation,20 --pairs 2 --duration 3s": {
			Against: "v1", Stores: []string{storePostgres}, Rates: []int{nearSaturation, 20},
			Pairs: 2, Duration: 3 * time.Second, Payload: "filler", Workload: plain,
		},
		"HEAD --rate full --payload realistic --nodes 2 --distance 0 --outbox --ids shared --repeats 1 --owners 5": {
			Against: "HEAD", Stores: []string{storePostgres}, Rates: []int{fullLoad},
			Pairs: defaultPairs, Duration: defaultDuration, Payload: "realistic",
			Workload: traffic.Workload{IDs: traffic.SharedIDs, Repeats: 1, Owners: 5, Nodes: 2, Outbox: true, Proxy: true},
		},
		"plain --binary ./new --store sqlite --owners new --ordered --concurrency 2 --backlog 9": {
			Against: plainName, Binary: "./new", Stores: []string{storeSQLite}, Rates: []int{fullLoad},
			Pairs: defaultPairs, Duration: defaultDuration, Payload: "filler",
			Workload: traffic.Workload{IDs: traffic.GeneratedIDs, Nodes: 1, Owners: traffic.NewOwners, Ordered: true, Concurrency: 2, Backlog: 9},
		},
	} {
		got, err := parseLine(line)
		if err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", line, got, want)
		}
	}
}

func TestBadFlagsAreExplained(t *testing.T) {
	for line, want := range map[string]string{
		"HEAD --store cluster":   `unknown --store "cluster"`,
		"HEAD --rate 150,":       "neither a whole number",
		"HEAD --rate 0":          "at least 1",
		"HEAD --rate 9000000000": "more than 10000000 events",
		"HEAD --pairs 0":         "--pairs must be at least 1",
		"HEAD --duration 5ms":    "--duration must be at least 1s",

		"HEAD --ids uuid":              `unknown --ids "uuid"`,
		"HEAD --repeats 1":             "needs --ids own",
		"HEAD --ids own --repeats NaN": "from 0 to 100",
		"HEAD --owners -1":             "must not be negative",
		"HEAD --nodes 0":               "from 1 to 4",
		"HEAD --distance 2":            "missing unit",
		"HEAD --distance -2ms":         "from 0 to 1s",
		"HEAD --idle -1s":              "must not be negative",
		"HEAD --store sqlite --outbox": "need --store postgres",
		"limit --nodes 2":              "the limit has no database",
		"limit --backlog 9":            "the limit has no queue",
		"plain":                        "plain needs --owners",
		"HEAD --ordered":               "--ordered needs --owners",
		"HEAD --owners many":           `nor "new"`,
		"HEAD --concurrency -1":        "must not be negative",
		"HEAD --backlog -1":            "from 0 to 10000000",
		"HEAD --backlog 9 --rate 5":    "cannot be combined with --rate",
	} {
		t.Run(line, func(t *testing.T) {
			_, err := parseLine(line)
			wantError(t, err, want)
		})
	}
}

func TestOtherSystemsAreRefused(t *testing.T) {
	wantError(t, checkPlatform("darwin"), "does not run on darwin")
}
