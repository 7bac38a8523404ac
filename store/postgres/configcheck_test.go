package postgres

import (
	"fmt"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// The round trips are the direct append that stores nothing, the IDs with the changes, and the rows.
func TestAnAppendAfterAnotherTenantsChangeTakesThreeRoundTrips(t *testing.T) {
	node := reopenable(t, migrated(t), Options{})()
	s, roundTrips := countRoundTrips(t, node)
	var version int64
	publish := func(id string) int64 {
		items := of(id, "acme")
		items[0].Check = storage.CheckScopes
		roundTrips.Store(0)
		out, err := s.Append(t.Context(), storage.AppendRequest{Version: version, Items: items})
		if err != nil || out[0].Err != nil {
			t.Fatal(err, out)
		}
		return roundTrips.Load()
	}
	var last int64
	for i := range 2 { // the first round prepares the statements
		publish(fmt.Sprint("before", i))
		must(t, node.CreateEndpoint(t.Context(), &surehook.Endpoint{ID: fmt.Sprint("whk", i), Tenant: "globex", Enabled: true}, 0, nil))
		last = publish(fmt.Sprint("after", i))
		var err error
		_, version, err = storage.ChangedEndpoints(t.Context(), node, version)
		must(t, err)
	}
	if last != 3 {
		t.Errorf("the append took %d round trips", last)
	}
}
