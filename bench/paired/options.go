package paired

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	storeSQLite   = "sqlite"
	storePostgres = "postgres"

	// nearSaturation is the entry of Options.Rates for a rate that is found by a trial at full load.
	nearSaturation = 0
	saturationName = "saturation"

	// Six pairs of 5 s resolve 3% of CPU time in about a minute for one store and rate.
	defaultPairs    = 6
	defaultDuration = 5 * time.Second
	// minDuration keeps opening the connections and the last deliveries a small part of a measurement.
	minDuration = time.Second
	// maxEvents bounds the memory of the load generator, which keeps about 100 bytes for each event of a pair.
	maxEvents = 10_000_000
)

// Options selects the commit and the loads of a run.
type Options struct {
	Against  string // a git revision, or floorName
	Stores   []string
	Rates    []int // events per second for each build, or nearSaturation
	Pairs    int
	Duration time.Duration // of each pair's measurement
	Profile  string        // a JSON file with a custom profile for the working tree
	JSON     bool
}

// Selected reports whether a command line asks for the paired benchmark.
func Selected(args []string) bool {
	return slices.ContainsFunc(args, func(arg string) bool {
		name, _, _ := strings.Cut(arg, "=")
		return name == "--against" || name == "-against"
	})
}

// ParseFlags parses and validates a command line. For --help, it prints the
// flags to help and returns flag.ErrHelp.
func ParseFlags(args []string, help io.Writer) (Options, error) {
	var o Options
	fs := flag.NewFlagSet("bench --against", flag.ContinueOnError)
	fs.SetOutput(io.Discard) // the caller prints the error
	fs.StringVar(&o.Against, "against", "", "the `commit` to compare the working tree with, or "+floorName+" for a program that only signs and forwards")
	stores := fs.String("store", storeSQLite+","+storePostgres, "stores, separated by commas")
	rates := fs.String("rate", "150,1000,"+saturationName, "events per second for each build, separated by commas")
	fs.IntVar(&o.Pairs, "pairs", defaultPairs, "pairs for each store and rate; an even number cancels the effect of their order")
	fs.DurationVar(&o.Duration, "duration", defaultDuration, "how long each pair is measured")
	fs.StringVar(&o.Profile, "profile", "", "JSON `file` with a custom profile for the working tree; the commit keeps standard")
	fs.BoolVar(&o.JSON, "json", false, "print one JSON object, with the figures of every pair")
	err := fs.Parse(args)
	if errors.Is(err, flag.ErrHelp) {
		fs.SetOutput(help)
		fs.Usage()
		return o, err
	}
	if err != nil {
		return o, fmt.Errorf("%w (--against HEAD --help lists the flags)", err)
	}
	if strings.HasPrefix(o.Against, "-") {
		return o, fmt.Errorf("--against needs a commit before %s", o.Against)
	}
	if fs.NArg() > 0 {
		return o, fmt.Errorf("unexpected argument %q", fs.Arg(0))
	}
	o.Stores = strings.Split(*stores, ",")
	if o.Rates, err = parseRates(*rates); err != nil {
		return o, err
	}
	return o, o.validate()
}

func parseRates(list string) ([]int, error) {
	var rates []int
	for field := range strings.SplitSeq(list, ",") {
		if field == saturationName {
			rates = append(rates, nearSaturation)
			continue
		}
		rate, err := strconv.Atoi(field)
		if err != nil {
			return nil, fmt.Errorf("--rate %q is neither a whole number nor %q", field, saturationName)
		}
		if rate < 1 {
			return nil, fmt.Errorf("--rate must be at least 1, got %d", rate)
		}
		rates = append(rates, rate)
	}
	return rates, nil
}

func (o Options) validate() error {
	if o.Against == "" {
		return errors.New("--against needs a commit")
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
	return nil
}
