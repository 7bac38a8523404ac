package paired

import (
	"errors"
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

func TestParseFlags(t *testing.T) {
	plain := traffic.Workload{IDs: traffic.GeneratedIDs, Nodes: 1}
	for line, want := range map[string]Options{
		"--against HEAD": {
			Against: "HEAD", Stores: []string{storeSQLite, storePostgres}, Rates: []int{150, 1000, nearSaturation},
			Pairs: defaultPairs, Duration: defaultDuration, Payload: "filler", Workload: plain,
		},
		"--json -against=v1 --store postgres --rate saturation,20 --pairs 2 --duration 3s": {
			Against: "v1", Stores: []string{storePostgres}, Rates: []int{nearSaturation, 20},
			Pairs: 2, Duration: 3 * time.Second, JSON: true, Payload: "filler", Workload: plain,
		},
		"--against HEAD --rate full --payload realistic --nodes 2 --distance 0 --outbox --ids shared --repeats 1 --owners 5": {
			Against: "HEAD", Stores: []string{storePostgres}, Rates: []int{fullLoad},
			Pairs: defaultPairs, Duration: defaultDuration, Payload: "realistic",
			Workload: traffic.Workload{IDs: traffic.SharedIDs, Repeats: 1, Owners: 5, Nodes: 2, Outbox: true, Proxy: true},
		},
		"--against plain --binary ./new --store sqlite --owners new --ordered --concurrency 2 --backlog 9": {
			Against: plainName, Binary: "./new", Stores: []string{storeSQLite}, Rates: []int{fullLoad},
			Pairs: defaultPairs, Duration: defaultDuration, Payload: "filler",
			Workload: traffic.Workload{IDs: traffic.GeneratedIDs, Nodes: 1, Owners: traffic.NewOwners, Ordered: true, Concurrency: 2, Backlog: 9},
		},
	} {
		args := strings.Fields(line)
		if !Selected(args) {
			t.Errorf("%s does not select the paired benchmark", line)
		}
		got, err := ParseFlags(args, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", line, got, want)
		}
	}
	if Selected([]string{"--traffic", "--logs", "against"}) {
		t.Error("a flag's value selects the paired benchmark")
	}
}

func TestBadFlagsAreExplained(t *testing.T) {
	for line, want := range map[string]string{
		"--against":                        "needs an argument",
		"--against=":                       "needs a commit",
		"--against --pairs 2":              "needs a commit before --pairs",
		"--against HEAD main":              `unexpected argument "main"`,
		"--against HEAD --traffic":         "not defined: -traffic",
		"--against HEAD --store cluster":   `unknown --store "cluster"`,
		"--against HEAD --rate 150,":       "neither a whole number",
		"--against HEAD --rate 0":          "at least 1",
		"--against HEAD --rate 9000000000": "more than 10000000 events",
		"--against HEAD --pairs 0":         "--pairs must be at least 1",
		"--against HEAD --duration 5ms":    "--duration must be at least 1s",

		"--against HEAD --ids uuid":              `unknown --ids "uuid"`,
		"--against HEAD --repeats 1":             "needs --ids own",
		"--against HEAD --ids own --repeats NaN": "from 0 to 100",
		"--against HEAD --owners -1":             "must not be negative",
		"--against HEAD --nodes 0":               "from 1 to 4",
		"--against HEAD --distance 2":            "missing unit",
		"--against HEAD --distance -2ms":         "from 0 to 1s",
		"--against HEAD --idle -1s":              "must not be negative",
		"--against HEAD --store sqlite --outbox": "need --store postgres",
		"--against floor --nodes 2":              "the floor has no database",
		"--against floor --backlog 9":            "the floor has no queue",
		"--against plain":                        "plain needs --owners",
		"--against HEAD --ordered":               "--ordered needs --owners",
		"--against HEAD --owners many":           `nor "new"`,
		"--against HEAD --concurrency -1":        "must not be negative",
		"--against HEAD --backlog -1":            "from 0 to 10000000",
		"--against HEAD --backlog 9 --rate 5":    "cannot be combined with --rate",
	} {
		t.Run(line, func(t *testing.T) {
			_, err := ParseFlags(strings.Fields(line), io.Discard)
			wantError(t, err, want)
		})
	}
}

func TestBadRetentionFlagsAreExplained(t *testing.T) {
	for line, want := range map[string]string{
		"--retention sqlite":                  `unexpected argument "sqlite"`,
		"--retention --pairs 2":               "--retention --help lists the flags",
		"--retention --store sqlite,postgres": "choose sqlite or postgres",
		"--retention --days 2":                "--days must be from 3 to 50",
		"--retention --rate 0":                "--rate must be from 1 to",
		"--retention --ids uuid":              `unknown --ids "uuid"`,
	} {
		t.Run(line, func(t *testing.T) {
			_, err := ParseRetentionFlags(strings.Fields(line), io.Discard)
			wantError(t, err, want)
		})
	}
}

func TestHelpListsTheFlags(t *testing.T) {
	var help strings.Builder
	if _, err := ParseFlags([]string{"--against", "HEAD", "--help"}, &help); !errors.Is(err, flag.ErrHelp) {
		t.Fatal(err)
	}
	if !strings.Contains(help.String(), "-pairs") {
		t.Errorf("got %s", &help)
	}
}

func TestOtherSystemsAreRefused(t *testing.T) {
	wantError(t, checkPlatform("darwin"), "does not run on darwin")
}
