package storage

import (
	"context"
	"time"
)

// Optional has the parts that only one of the two databases has. The other returns nil.
type Optional interface {
	Cluster() Cluster           // PostgreSQL
	NodeRegistry() NodeRegistry // PostgreSQL
	Monitor() Monitor           // SQLite
	Timestamps() Timestamps     // SQLite
	// FreeDisk returns the free bytes on the store's disk, which only SQLite can know.
	FreeDisk() (bytes int64, known bool)
}

// Cluster is a store that several nodes share.
type Cluster interface {
	Announcer
	Flusher
	// AnnouncePriority makes every node call the function that it gave to WatchPriority.
	AnnouncePriority(ctx context.Context) error
	// WatchPriority sets that function, which must not block.
	WatchPriority(f func())
	// Alone returns an error if another node may be running.
	Alone(ctx context.Context) error
	// ClockOffset reports how far this node's clock is ahead of the database's.
	ClockOffset() time.Duration
	// MeasureClock updates ClockOffset now, instead of at the next renewal of the lease.
	MeasureClock(ctx context.Context) error
	// Abstain tells the other nodes whether this one should not be the leader.
	Abstain(abstain bool)
	// Abstaining returns the epochs of such nodes, as of the last renewal of the lease.
	Abstaining() []int64
	// CedeEndpoints gives this node's share of each endpoint to the other nodes, once it holds none of
	// the endpoint's deliveries. It does not block, and the node must start no attempt afterward.
	CedeEndpoints()
	// Incarnation returns a number that is the same on all nodes. It changes when the database
	// restarts, fails over or is restored, and so differs in any copy.
	Incarnation() int64
	// Now returns the time by the database's clock, without a query.
	Now() time.Time
}

// Flusher lets the nodes of a store end each other's delay of recording successes.
type Flusher interface {
	// MayDelay reports whether every other node would call FlushOthers, and reach this one.
	MayDelay() bool
	// FlushOthers returns when each other node that may delay has run the function that it gave
	// to WatchFlush. It returns an error if a node does not respond within a short time.
	FlushOthers(ctx context.Context) error
	// WatchFlush sets the function that records this node's delayed successes.
	WatchFlush(f func(context.Context))
}

// Announcer is a store that several nodes share.
type Announcer interface {
	// Announce tells the other nodes that an endpoint has due deliveries. It does not block.
	Announce(endpoint int64)
}

// Monitor is a store that can fail permanently.
type Monitor interface {
	// Failed is closed after such a failure, and Err then returns its cause.
	Failed() <-chan struct{}
	Err() error
}

// Now returns the time by the store's clock, which decides what is due. local is the
// node's clock, which a store without other nodes shares.
func Now(store Optional, local func() time.Time) time.Time {
	if cluster := store.Cluster(); cluster != nil {
		return cluster.Now()
	}
	return local()
}
