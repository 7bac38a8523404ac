package traffic

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"sync"
)

// orderCheck watches the requests of ordered endpoints, and keeps the first violation.
type orderCheck struct {
	mu        sync.Mutex
	owners    map[ownerKey]ownerState
	violation error
}

type ownerKey struct{ tenant, owner string }

type ownerState struct {
	sequence int // of the latest request
	inFlight bool
}

// handler returns a receiver that responds at once. A request ends before its response is
// sent, so a server that waits for each response never has two in flight.
func (c *orderCheck) handler(r *rig) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		r.handler(func(_ context.Context, e *event) int {
			key := ownerKey{e.tenant, e.stream.workload.owner(e)}
			sequence, _ := strconv.Atoi(req.Header.Get("Surehook-Sequence")) // begin reports 0
			c.begin(key, sequence)
			defer c.end(key)
			e.arrive()
			return http.StatusNoContent
		})(w, req)
	}
}

// begin accepts an owner's next event, or a retry of its latest.
func (c *orderCheck) begin(key ownerKey, sequence int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var err error
	switch latest := c.owners[key]; {
	case sequence == 0:
		err = fmt.Errorf("a request for %s has no Surehook-Sequence header", key.owner)
	case latest.inFlight:
		err = fmt.Errorf("events %d and %d of %s were in flight at once", latest.sequence, sequence, key.owner)
	case sequence < latest.sequence, sequence > latest.sequence+1:
		err = fmt.Errorf("event %d of %s arrived out of order: expected %d", sequence, key.owner, latest.sequence+1)
	}
	c.violation = cmp.Or(c.violation, err)
	if c.owners == nil {
		c.owners = map[ownerKey]ownerState{}
	}
	c.owners[key] = ownerState{sequence: sequence, inFlight: true}
}

func (c *orderCheck) end(key ownerKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.owners[key] = ownerState{sequence: c.owners[key].sequence}
}

func (c *orderCheck) err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.violation
}
