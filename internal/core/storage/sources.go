package storage

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/surehook/surehook"
)

// Sources holds the status of event sources for all nodes.
type Sources interface {
	OutboxRoles

	// ReportSources stores one node's status of some sources. Repeating a call changes no count.
	ReportSources(ctx context.Context, reports []SourceReport) error
	// ListSources returns every source by name, and every node's row.
	ListSources(ctx context.Context, nodeTimeout time.Duration) ([]SourceTotals, []SourceNode, error)
	// AddRefusals lists and counts the refusals that are not listed yet. It keeps a message whole
	// if the limits allow it, and otherwise only its start.
	AddRefusals(ctx context.Context, source SourceID, refusals []SourceRefusal, limits RefusalLimits) (Refused, error)
	// Refusals returns a page of a source's only copies, and of its other refusals that are younger
	// than maxAge, newest first.
	// Each has only the start of its body, and no envelope.
	Refusals(ctx context.Context, source string, maxAge time.Duration, p surehook.Page) ([]SourceRefusal, error)
	// RefusalDigests returns the digests of all those refusals, oldest first.
	RefusalDigests(ctx context.Context, source string, maxAge time.Duration) ([]string, error)
	// Refusal returns all that is kept of one of them. The error has the code NotFound if it is not listed.
	Refusal(ctx context.Context, source, digest string, maxAge time.Duration) (*SourceRefusal, error)
	// RefusalUsage measures the only copies of each source that has any.
	RefusalUsage(ctx context.Context) (map[string]RefusalUsage, error)
	// RemoveRefusals deletes the refusals of a source that have one of the digests.
	RemoveRefusals(ctx context.Context, source string, digests []string) error
	// DiscardRefusals is RemoveRefusals with an audit entry. It returns how many it deleted.
	DiscardRefusals(ctx context.Context, source string, digests []string, a *surehook.AuditEntry) (int64, error)
	// EraseRefusals deletes the refusals that are known to be a tenant's, under its ID or its uid.
	// Any other could be the tenant's too, so it records the erasure for SourceErasures.
	EraseRefusals(ctx context.Context, tenant string) error
	// NoteErasedIdentity records the erasure of one identity of a tenant, or of none, for SourceErasures.
	NoteErasedIdentity(ctx context.Context, tenant, identity string) error
	// SourceErasures returns the erasures that came after a source's refusals.
	SourceErasures(ctx context.Context, source string) (Erasures, error)
	// TakeSourceLease gives a node the lease with a name for a duration, unless another node has it.
	// It reports whether the node has it now. A duration of 0 releases it.
	TakeSourceLease(ctx context.Context, name, node string, duration time.Duration) (bool, error)
	// WatchedSources returns the time of the last report of each watched source, by name.
	WatchedSources(ctx context.Context) (map[string]time.Time, error)
	// ProbeSource changes nothing, but fails or waits if a report of the source would.
	ProbeSource(ctx context.Context, source string) error
	// RetireSource deletes all that is stored about a source, unless check returns an error for its
	// nodes. The error has the code NotFound if the source is not listed.
	RetireSource(ctx context.Context, source string, nodeTimeout time.Duration, check func([]SourceNode) error, a *surehook.AuditEntry) error
	// ExpireSources deletes old rows. A watched source, an only copy and its source do not expire.
	ExpireSources(ctx context.Context, keep SourceRetention) error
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
	Lag     int64           // negative if unknown
	Outbox  OutboxTableRows // zero unless the process reads an outbox table
	Counts  SourceCounts    // since the process started, without those that AddRefusals counted
	Silent  bool            // set by ListSources: the last report is older than nodeTimeout
}

// OutboxTableRows describes the rows of an application's outbox table.
type OutboxTableRows struct {
	LagMillis int64 // the age of the first waiting row
	Refused   int64 // rows with an error
}

// SourceReport is what one process knows about a source.
type SourceReport struct {
	SourceID
	Node          SourceNode
	Watched       bool         // it is an outbox source, which must keep running until it is retired
	Reported      SourceCounts // Node.Counts of the last successful report, in case its row has expired
	LastMessageAt time.Time
	LastError     string
	LastErrorAt   time.Time
}

// RefusalStart is the number of bytes of a body that are listed, and kept of any message.
const RefusalStart = 4 << 10

// CopiedPrefix starts the digest of a refusal that the broker's dead letters have too.
const CopiedPrefix = "copy_"

// SourceRefusal is a message that cannot become an event with its source's settings. If it is
// whole and its digest lacks CopiedPrefix, it is an only copy, which no limit of age or number deletes.
type SourceRefusal struct {
	Key       int64  // set by the store
	Digest    string // identifies the message within its source
	Tenant    string // of all its events, if that is known; the source's tenant takes precedence
	Position  string
	Reason    string
	Body      []byte
	Size      int64     // of the whole body
	Envelope  []byte    // the identity, key and headers; empty unless the message is kept whole
	Whole     bool      // set by the store
	CreatedAt time.Time // set by the store
}

// RefusalLimits bound one source's refusals. The limits of whole messages apply separately to
// the only copies and to the others.
type RefusalLimits struct {
	WholeBytes    int64 // of the bodies and envelopes of whole messages
	WholeMessages int64
	Newest        int // older entries are deleted, except only copies
	// StopWhenFull ends the call before an only copy that would fit if there were no others.
	StopWhenFull bool
}

// Refused is the result of Sources.AddRefusals.
type Refused struct {
	Added    int64 // entries that were not listed before
	NotWhole int64 // messages with an envelope that did not fit within the limits
	Left     int   // messages at the end that StopWhenFull left unlisted
}

// RefusalUsage describes whole messages of a source.
type RefusalUsage struct {
	Bytes    int64
	Messages int64
}

// Erasures maps each name of an erased tenant, and each ErasedIdentity, to the key of the last
// refusal before the erasure.
type Erasures map[string]int64

// ErasedIdentity returns the name under which Erasures has a tenant's identity. It does not
// reveal the identity, and no tenant can have it, because it contains a space.
func ErasedIdentity(tenant, identity string) string {
	return fmt.Sprintf("%s %x", tenant, sha256.Sum256([]byte(identity)))
}

// Cover reports whether a tenant, or its identity, was erased after the refusal with a key was listed.
func (e Erasures) Cover(refusal int64, tenant, identity string) bool {
	return refusal <= e[tenant] || identity != "" && refusal <= e[ErasedIdentity(tenant, identity)]
}

// DeletedUIDSetting starts the name of the setting that maps a deleted application's uid to its ID.
const DeletedUIDSetting = "deleted_uid:"
