package traffic

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	storeSQLite   = "sqlite"
	storePostgres = "postgres"
	storeCluster  = "cluster"  // two nodes on one PostgreSQL database
	storeCluster4 = "cluster4" // four nodes
	storeLimit    = "limit"    // none: bench/floor runs instead of Surehook

	maxRuns = 100
)

// selectableStores are the values of Options.Stores.
var selectableStores = []string{storeSQLite, storePostgres, storeCluster, storeCluster4}

// clusterNodes is the number of nodes for the stores that have several.
var clusterNodes = map[string]int{storeCluster: 2, storeCluster4: 4}

func onPostgres(store string) bool { return store != storeSQLite && store != storeLimit }

// Options selects the scenarios, stores and binaries of a run.
type Options struct {
	Suite     Suite
	Scenarios []string // none selects the whole suite
	Stores    string   // separated by commas
	Runs      int      // of each scenario on each store
	Binary    string   // empty builds the working tree
	Against   string   // a git revision or the path of a binary; empty skips the comparison
	HTTP2     bool     // receivers speak only HTTP/2
	Logs      string   // directory that keeps the servers' logs
	Routes    string   // a regular expression that selects the calls of abuse; empty selects all
	Override  Params   // non-zero fields replace each scenario's defaults
}

func (o Options) stores() []string { return strings.Split(o.Stores, ",") }

// Validate returns an error for each option that is unknown or out of range.
func (o Options) Validate() error {
	return errors.Join(
		checkKnown("scenario", o.Scenarios, namesOf(o.Suite.scenarios)),
		checkKnown("store", o.stores(), selectableStores),
		checkRange("runs", o.Runs, 1, maxRuns),
		checkAgainst(o.Against),
		checkRoutes(o.Routes),
		o.Override.validate(),
	)
}

func checkKnown(kind string, names, known []string) error {
	for i, name := range names {
		if !slices.Contains(known, name) {
			return fmt.Errorf("unknown %s %q: choose from %s", kind, name, strings.Join(known, ", "))
		}
		if slices.Contains(names[:i], name) {
			return fmt.Errorf("the %s %s is named twice", kind, name)
		}
	}
	return nil
}

func checkRange[T int | time.Duration](flag string, value, lowest, highest T) error {
	if value < lowest || value > highest {
		return fmt.Errorf("--%s must be from %v to %v, got %v", flag, lowest, highest, value)
	}
	return nil
}

// checkParam accepts 0, which stands for the scenario's default.
func checkParam[T int | time.Duration](flag string, value, highest T) error {
	if value == 0 {
		return nil
	}
	return checkRange(flag, value, 1, highest)
}

// checkAgainst notices a flag that was taken for the missing value.
func checkAgainst(against string) error {
	if strings.HasPrefix(against, "-") {
		return fmt.Errorf("--against needs a commit before %s", against)
	}
	return nil
}

func checkRoutes(pattern string) error {
	if _, err := regexp.Compile(pattern); err != nil {
		return fmt.Errorf("--routes: %w", err)
	}
	return nil
}
