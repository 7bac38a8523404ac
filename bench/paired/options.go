package paired

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook/bench/payload"
	"github.com/surehook/surehook/bench/traffic"
)

const (
	storeSQLite   = "sqlite"
	storePostgres = "postgres"

	// nearSaturation is the entry of Options.Rates for a rate that is found by a trial at full load.
	nearSaturation = -1
	saturationName = "saturation"
	// fullLoad is the rate at which events are published as fast as a server accepts them.
	fullLoad = 0
	fullName = "full"

	// Six pairs of 5 s resolve 3% of CPU time in about a minute for one store and rate.
	defaultPairs    = 6
	defaultDuration = 5 * time.Second
	// minDuration keeps opening the connections and the last deliveries a small part of a measurement.
	minDuration = time.Second
	// maxEvents bounds the memory of the load generator, which keeps about 100 bytes for each event of a pair.
	maxEvents = 10_000_000
	// maxNodes keeps the nodes' connections below PostgreSQL's default limit.
	maxNodes    = 4
	maxDistance = time.Second
	// maxSubscriptions is a tenant's default limit.
	maxSubscriptions = 100_000

	payloadUsage = "`kind` of data: filler (1 KB), realistic (JSON of about 10 KB), or a directory of .json files"
	idsUsage     = "`kind` of event IDs: generated, own (in no order, as UUIDs are), or shared (two tenants use the same IDs)"
)

// Options selects the commit and the loads of a run.
type Options struct {
	Against  string // a git revision, the path of a binary, limitName or plainName
	Binary   string // takes the place of the working tree
	Stores   []string
	Rates    []int // events per second for each build, nearSaturation or fullLoad
	Pairs    int
	Duration time.Duration // of each pair's measurement
	Profile  string        // a JSON file with a custom profile for the working tree
	Idle     time.Duration // how long round trips are counted after each measurement
	Payload  string        // see payload.Load
	Workload traffic.Workload

	Subscriptions int // of MCP Events, for the working tree
}

// RegisterFlags sets the defaults, and binds the options to flags. Call Complete after parsing them.
func (o *Options) RegisterFlags(fs *flag.FlagSet) {
	fs.Func("store", "`stores`, separated by commas (default: those of sqlite,postgres that can run the workload)", func(list string) error {
		o.Stores = strings.Split(list, ",")
		return nil
	})
	o.Rates = []int{150, 1000, nearSaturation}
	fs.Func("rate", "`events` per second for each build, separated by commas; saturation is 80% of the slower build's highest rate, "+
		"and full is full load (default 150,1000,saturation)", func(list string) (err error) {
		o.Rates, err = parseRates(list)
		return err
	})
	fs.IntVar(&o.Pairs, "pairs", defaultPairs, "`number` of pairs for each store and rate; an even number cancels the effect of their order")
	fs.DurationVar(&o.Duration, "duration", defaultDuration, "how long each pair is measured")
	fs.StringVar(&o.Binary, "binary", "", "measure this `file` instead of the working tree; build it with the same flags as the other side")
	fs.StringVar(&o.Profile, "profile", "", "JSON `file` with a custom profile for the working tree; the commit keeps standard")
	fs.IntVar(&o.Subscriptions, "subscriptions", 0, "`number` of MCP subscriptions for the working tree, which match no event and renew every ten minutes")
	o.registerWorkload(fs)
}

// Complete derives the options that depend on others, and validates all of them.
func (o *Options) Complete(fs *flag.FlagSet) error {
	if o.Idle > 0 {
		o.Workload.Proxy = true
	}
	if o.Stores == nil {
		o.Stores = defaultStores(o.Workload)
	}
	if o.Workload.Backlog > 0 {
		o.Rates = []int{fullLoad}
		if name := givenFlag(fs, "rate", "repeats", "outbox", "idle", "subscriptions"); name != "" {
			return fmt.Errorf("--backlog cannot be combined with --%s", name)
		}
	}
	return o.validate()
}

// givenFlag returns one of the named flags that the command line has, or "".
func givenFlag(fs *flag.FlagSet, names ...string) (given string) {
	fs.Visit(func(f *flag.Flag) {
		if slices.Contains(names, f.Name) {
			given = f.Name
		}
	})
	return given
}

func (o *Options) registerWorkload(fs *flag.FlagSet) {
	w := &o.Workload
	fs.StringVar(&o.Payload, "payload", payload.Filler, payloadUsage)
	fs.StringVar(&w.IDs, "ids", traffic.GeneratedIDs, idsUsage)
	fs.Float64Var(&w.Repeats, "repeats", 0, "`percentage` of events that are published twice; needs --ids own or shared")
	fs.Func("owners", "`number` of owners that events have in turn, or new for a new owner for each event", func(value string) (err error) {
		w.Owners, err = parseOwners(value)
		return err
	})
	fs.BoolVar(&w.Ordered, "ordered", false, "deliver each owner's events in sequence, and fail if they arrive otherwise; needs --owners")
	fs.IntVar(&w.Concurrency, "concurrency", 0, "cap the endpoint at this `number` of concurrent requests")
	fs.IntVar(&w.Backlog, "backlog", 0, "publish this `number` of events to a paused endpoint, and measure only their delivery")
	fs.IntVar(&w.Nodes, "nodes", 1, "`number` of nodes for each build, up to 4, on PostgreSQL")
	fs.BoolVar(&w.Outbox, "outbox", false, "publish with surehook.enqueue, on PostgreSQL")
	fs.DurationVar(&o.Idle, "idle", 0, "count the idle nodes' round trips to PostgreSQL for this long after each measurement")
	fs.Func("distance", "count round trips to PostgreSQL in a proxy that adds this `duration` to each, such as 2ms or 0", func(value string) (err error) {
		w.Proxy = true
		w.Distance, err = time.ParseDuration(value)
		return err
	})
}

func parseOwners(value string) (int, error) {
	if value == "new" {
		return traffic.NewOwners, nil
	}
	owners, err := strconv.Atoi(value)
	if err != nil {
		return 0, errors.New(`neither a whole number nor "new"`)
	}
	return owners, nil
}

func defaultStores(w traffic.Workload) []string {
	if w.NeedsPostgres() {
		return []string{storePostgres}
	}
	return []string{storeSQLite, storePostgres}
}

func parseRates(list string) ([]int, error) {
	var rates []int
	for field := range strings.SplitSeq(list, ",") {
		if field == saturationName {
			rates = append(rates, nearSaturation)
			continue
		}
		if field == fullName {
			rates = append(rates, fullLoad)
			continue
		}
		rate, err := strconv.Atoi(field)
		if err != nil {
			return nil, fmt.Errorf("%q is neither a whole number nor %q or %q", field, saturationName, fullName)
		}
		if rate < 1 {
			return nil, fmt.Errorf("a rate must be at least 1, got %d", rate)
		}
		rates = append(rates, rate)
	}
	return rates, nil
}

func (o Options) validate() error {
	if o.Against == "" {
		return errors.New("name the commit to compare with, such as HEAD")
	}
	for _, store := range o.Stores {
		if !slices.Contains([]string{storeSQLite, storePostgres}, store) {
			return fmt.Errorf("unknown --store %q: choose from %s, %s", store, storeSQLite, storePostgres)
		}
	}
	if o.Pairs < 1 {
		return fmt.Errorf("--pairs must be at least 1, got %d", o.Pairs)
	}
	if o.Duration < minDuration {
		return fmt.Errorf("--duration must be at least %v, got %v", minDuration, o.Duration)
	}
	for _, rate := range o.Rates {
		if float64(rate)*o.Duration.Seconds() > maxEvents {
			return fmt.Errorf("--rate %d for --duration %v is more than %d events", rate, o.Duration, maxEvents)
		}
	}
	if o.Subscriptions < 0 || o.Subscriptions > maxSubscriptions {
		return fmt.Errorf("--subscriptions must be from 0 to %d, got %d", maxSubscriptions, o.Subscriptions)
	}
	if o.Idle < 0 {
		return fmt.Errorf("--idle must not be negative, got %v", o.Idle)
	}
	if o.Workload.NeedsPostgres() && slices.Contains(o.Stores, storeSQLite) {
		return errors.New("--nodes, --outbox, --distance and --idle need --store postgres")
	}
	if o.Against == limitName && o.Workload.NeedsPostgres() {
		return errors.New("the limit has no database, so it cannot run --nodes, --outbox, --distance or --idle")
	}
	if o.Against == limitName && (o.Workload.Ordered || o.Workload.Concurrency > 0 || o.Workload.Backlog > 0) {
		return errors.New("the limit has no queue, so it cannot run --ordered, --concurrency or --backlog")
	}
	if o.Against == plainName && o.Workload.Owners == 0 {
		return errors.New("plain needs --owners")
	}
	return validateWorkload(o.Workload)
}

func validateWorkload(w traffic.Workload) error {
	ids := []string{traffic.GeneratedIDs, traffic.OwnIDs, traffic.SharedIDs}
	switch {
	case !slices.Contains(ids, w.IDs):
		return fmt.Errorf("unknown --ids %q: choose from %s", w.IDs, strings.Join(ids, ", "))
	case !(w.Repeats >= 0 && w.Repeats <= 100): // also NaN
		return fmt.Errorf("--repeats must be a percentage from 0 to 100, got %v", w.Repeats)
	case w.Repeats > 0 && w.IDs == traffic.GeneratedIDs:
		return errors.New("--repeats needs --ids own or --ids shared")
	case w.Owners < 0:
		return fmt.Errorf("--owners must not be negative, got %d", w.Owners)
	case w.Ordered && w.Owners == 0:
		return errors.New("--ordered needs --owners")
	case w.Concurrency < 0: // the server checks the upper limit
		return fmt.Errorf("--concurrency must not be negative, got %d", w.Concurrency)
	case w.Backlog < 0 || w.Backlog > maxEvents:
		return fmt.Errorf("--backlog must be from 0 to %d, got %d", maxEvents, w.Backlog)
	case w.Nodes < 1 || w.Nodes > maxNodes:
		return fmt.Errorf("--nodes must be from 1 to %d, got %d", maxNodes, w.Nodes)
	case w.Distance < 0 || w.Distance > maxDistance:
		return fmt.Errorf("--distance must be from 0 to %v, got %v", maxDistance, w.Distance)
	}
	return nil
}
