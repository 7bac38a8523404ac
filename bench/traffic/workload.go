package traffic

import (
	"fmt"
	"math"
	"strconv"
	"time"
)

// The values of Workload.IDs.
const (
	GeneratedIDs = "generated" // the server chooses them
	OwnIDs       = "own"
	SharedIDs    = "shared" // two tenants use the same IDs of their own
)

// NewOwners is the value of Workload.Owners that gives each event a new owner.
const NewOwners = math.MaxInt32

// Workload describes a deployment's events and their path to the store. The zero
// value is 1 KB of filler with generated IDs, published over REST to one node.
type Workload struct {
	Payloads [][]byte `json:"-"` // JSON values, published in turn; none selects the filler
	IDs      string   `json:"ids"`
	Repeats  float64  `json:"repeats_percent"` // of the events, which are published a second time
	Owners   int      `json:"owners"`          // that events have in turn; 0 is no owner

	Ordered     bool `json:"ordered"`     // the endpoints deliver in sequence
	Concurrency int  `json:"concurrency"` // the endpoints' cap; 0 is the default
	Backlog     int  `json:"backlog"`     // events that Deployment.FillBacklog publishes

	// The rest needs PostgreSQL.
	Nodes    int           `json:"nodes"`
	Outbox   bool          `json:"outbox"`      // publish with surehook.enqueue
	Proxy    bool          `json:"proxy"`       // the nodes reach the database through a proxy, which counts round trips
	Distance time.Duration `json:"distance_ns"` // that the proxy adds to each round trip
}

// NeedsPostgres reports whether the workload cannot run on SQLite.
func (w Workload) NeedsPostgres() bool { return w.Nodes > 1 || w.Outbox || w.Proxy }

func (w Workload) tenants() []string {
	if w.IDs == SharedIDs {
		return []string{deploymentTenant, deploymentTenant + "-2"}
	}
	return []string{deploymentTenant}
}

func (w Workload) tenantsInTurn() func(int) string {
	tenants := w.tenants()
	return func(i int) string { return tenants[i%len(tenants)] }
}

// id returns the event's own ID, or "". IDs are scattered over their index, as UUIDs are.
func (w Workload) id(e *event) string {
	const scatter = 0x9e3779b97f4a7c15 // odd, so no two serial numbers give the same product
	if w.IDs != OwnIDs && w.IDs != SharedIDs {
		return ""
	}
	serial := e.id
	if w.IDs == SharedIDs {
		serial = e.serial
	}
	return fmt.Sprintf("order-%016x-paid", uint64(serial)*scatter)
}

func (w Workload) owner(e *event) string {
	if w.Owners == 0 {
		return ""
	}
	return "owner-" + strconv.Itoa(e.serial%w.Owners)
}

// repeats selects evenly spaced events.
func (w Workload) repeats(e *event) bool {
	return math.Floor(float64(e.id+1)*w.Repeats/100) > math.Floor(float64(e.id)*w.Repeats/100)
}

func appendData(b []byte, e *event) []byte {
	b = appendDataStart(b, e)
	b = append(b, e.payload()...)
	return append(b, '}')
}

// appendDataStart appends the event's data up to its payload, which a brace must follow.
func appendDataStart(b []byte, e *event) []byte {
	return fmt.Appendf(b, `{`+idField+`%d,"pad":`, e.id)
}
