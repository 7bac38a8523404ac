package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// Sources holds the status of event sources for all nodes.
type Sources interface {
	// Report stores one node's status of some sources. Repeating a call changes no count.
	Report(ctx context.Context, reports []SourceReport) error
	// List returns every source by name, and every node's row.
	List(ctx context.Context, nodeTimeout time.Duration) ([]SourceTotals, []SourceNode, error)
	// Refuse lists and counts the refusals that are not listed yet, and returns their number.
	// It keeps the source's newest entries, at most keep.
	Refuse(ctx context.Context, source SourceID, refusals []SourceRefusal, keep int) (int64, error)
	// Refusals returns a page of a source's refusals that are younger than maxAge, newest first.
	Refusals(ctx context.Context, source string, maxAge time.Duration, p surehook.Page) ([]SourceRefusal, error)
	// RemoveRefusals deletes the refusals of a source that have one of the digests.
	RemoveRefusals(ctx context.Context, source string, digests []string) error
	// EraseRefusals deletes the refusals of a tenant's sources.
	EraseRefusals(ctx context.Context, tenant string) error
	// Expire deletes old rows.
	Expire(ctx context.Context, keep SourceRetention) error
}

// SourceRetention says how long rows are kept.
type SourceRetention struct {
	Sources  time.Duration // after the last report of any node
	Nodes    time.Duration // after the node's last report
	Refusals time.Duration
}

// SourceID describes a source as the sources file does.
type SourceID struct {
	Name   string
	Type   string
	Tenant string
}

// SourceCounts are numbers of messages by result.
type SourceCounts struct {
	Accepted  int64
	Duplicate int64
	Refused   int64
	Skipped   int64 // the transform returned null
}

// Plus returns the sum of c and other.
func (c SourceCounts) Plus(other SourceCounts) SourceCounts {
	return SourceCounts{c.Accepted + other.Accepted, c.Duplicate + other.Duplicate, c.Refused + other.Refused, c.Skipped + other.Skipped}
}

// Minus returns c less other.
func (c SourceCounts) Minus(other SourceCounts) SourceCounts {
	return SourceCounts{c.Accepted - other.Accepted, c.Duplicate - other.Duplicate, c.Refused - other.Refused, c.Skipped - other.Skipped}
}

// SourceTotals is a source's history on all nodes.
type SourceTotals struct {
	SourceID
	Counts        SourceCounts
	LastMessageAt time.Time
	LastError     string
	LastErrorAt   time.Time
}

// SourceNode is a source's state in one process.
type SourceNode struct {
	Source  string
	ID      string // of the process
	Name    string // of its host
	State   string
	Warning string
	Lag     int64        // negative if unknown
	Counts  SourceCounts // since the process started, without those that Refuse counted
	Silent  bool         // set by List: the last report is older than nodeTimeout
}

// SourceReport is what one process knows about a source.
type SourceReport struct {
	SourceID
	Node          SourceNode
	Reported      SourceCounts // Node.Counts of the last successful report, in case its row has expired
	LastMessageAt time.Time
	LastError     string
	LastErrorAt   time.Time
}

// SourceRefusal is a message that can never become an event.
type SourceRefusal struct {
	Key       int64  // set by the store
	Digest    string // identifies the message within its source
	Position  string
	Reason    string
	Body      []byte    // the start
	Size      int64     // of the whole body
	Envelope  []byte    // the identity, key and headers; empty unless the message was kept whole
	CreatedAt time.Time // set by the store
}
