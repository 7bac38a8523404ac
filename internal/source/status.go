package source

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

// State is what a source is doing on one node.
type State string

// The states.
const (
	Connecting   State = "connecting"   // it has not reached its broker yet
	Running      State = "running"      // it is consuming, or listening for requests
	Disconnected State = "disconnected" // the broker is unreachable or refuses it
	Blocked      State = "blocked"      // its messages cannot be stored, or many of them are refused
	Stopped      State = "stopped"      // no node runs it
)

// ActiveStates lists the states on a running node. A source has the last of its nodes' states.
var ActiveStates = []State{Connecting, Running, Disconnected, Blocked}

// The limits of a source's list of refusals.
const (
	MaxRefusals      = 1000 // entries, besides the only copies
	MaxRefusalBody   = storage.RefusalStart
	MaxRefusalAge    = 7 * 24 * time.Hour // an only copy does not expire
	MaxWholeBytes    = 128 << 20
	MaxWholeRefusals = 10_000
	maxStatusString  = 1 << 10 // bytes of a position, a reason, an error or a warning
)

// refusalsPerWrite keeps a flood of bad messages from holding up the store's other writes.
const refusalsPerWrite = 500

// ErrBudgetSpent means that a refused webhook was listed, but not kept whole.
var ErrBudgetSpent = errors.New("a refused webhook could not be kept, because the source's budget for refusals is spent; reprocess or discard them")

// errListFull stops a broker source, whose refused message would otherwise be dropped.
var errListFull = WithReason(ReasonMessages, errors.New("the source has stopped, because it has no room for another refused message; "+
	`make room with "surehook sources reprocess" or "surehook sources discard"`))

// Counts are numbers of messages by result.
type Counts = storage.SourceCounts

// Refusal is a message that cannot become an event with the current settings.
type Refusal struct {
	Position string // in the broker, such as orders/3/1041
	Reason   string
	Tenant   string // of all its events, if that is known
	Copied   bool   // the broker's dead letters have it too, so its entry may expire
	Body     []byte
	Envelope *Envelope // nil if the message cannot be reprocessed
}

// Status tracks one source on this node. It is safe for concurrent use.
type Status struct {
	store storage.Sources // nil: refusals are only counted

	mu     sync.Mutex
	report storage.SourceReport
	reason Reason // of the current failure
	listed int64  // refusals that the store has counted for this node
	budget Budget
}

// NewStatus returns a status that is not stored. A server gets its statuses from a Tracker.
func NewStatus() *Status {
	return &Status{report: storage.SourceReport{Node: storage.SourceNode{State: string(Connecting), Lag: -1}}}
}

// Set changes the state. An error, which must not contain a secret, becomes the last error.
// It also gives the reason of a failure; see WithReason.
func (s *Status) Set(state State, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.report.Node.State = string(state)
	s.reason = failureReason(state, err)
	if err != nil {
		s.report.LastError = storable(err.Error())
		s.report.LastErrorAt = time.Now()
	}
}

// Warn reports a weakness of the setup that does not stop the source. An empty text removes it.
func (s *Status) Warn(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.report.Node.Warning = storable(text)
}

// SetLag reports how many messages wait in the broker. A negative number means unknown.
func (s *Status) SetLag(messages int64) {
	s.SetBacklog(messages, storage.OutboxTableRows{})
}

// SetBacklog is SetLag with the further figures of an outbox table.
func (s *Status) SetBacklog(messages int64, rows storage.OutboxTableRows) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.report.Node.Lag = messages
	s.report.Node.Outbox = rows
}

// Outbox returns the figures of an outbox source, and false for another type.
func (s *Status) Outbox() (storage.OutboxTableRows, bool) {
	r := s.snapshot()
	return r.Node.Outbox, r.Type == TypeOutbox
}

// Count adds to the counts. Refusals that are only counted may come from anyone, so they
// do not change the time of the last message.
func (s *Status) Count(c Counts) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.report.Node.Counts = s.report.Node.Counts.Plus(c)
	if c.Accepted+c.Duplicate+c.Skipped > 0 {
		s.report.LastMessageAt = time.Now()
	}
}

// Refuse durably lists bad messages, and counts those that were not listed before. If one
// does not fit, only its start is listed, and the error is ErrBudgetSpent.
func (s *Status) Refuse(ctx context.Context, refusals []Refusal) error {
	result, err := s.refuse(ctx, refusals, false)
	if err == nil && result.NotWhole > 0 {
		return ErrBudgetSpent
	}
	return err
}

// RefuseUntilFull is Refuse for a source that can wait for room. With an error, it returns
// the refusals that it has not listed, which must not be acknowledged.
func (s *Status) RefuseUntilFull(ctx context.Context, refusals []Refusal) (left []Refusal, err error) {
	for len(refusals) > 0 {
		n := min(len(refusals), refusalsPerWrite)
		result, err := s.refuse(ctx, refusals[:n], true)
		if err != nil {
			return refusals, err
		}
		refusals = refusals[n-result.Left:]
		if result.Left > 0 {
			return refusals, errListFull
		}
	}
	return nil, nil
}

func (s *Status) refuse(ctx context.Context, refusals []Refusal, stopWhenFull bool) (storage.Refused, error) {
	if s.store == nil {
		s.Count(Counts{Refused: int64(len(refusals))})
		return storage.Refused{}, nil
	}
	id := s.snapshot().SourceID
	webhook := id.Type == TypeWebhook
	rows := make([]storage.SourceRefusal, len(refusals))
	for i, r := range refusals {
		rows[i] = storage.SourceRefusal{
			Digest:   r.digest(webhook),
			Tenant:   storable(r.Tenant),
			Position: storable(r.Position),
			Reason:   storable(r.Reason),
			Body:     r.Body,
			Size:     int64(len(r.Body)),
			Envelope: r.storedEnvelope(),
		}
	}
	limits := storage.RefusalLimits{WholeBytes: MaxWholeBytes, WholeMessages: MaxWholeRefusals, Newest: MaxRefusals, StopWhenFull: stopWhenFull}
	result, err := s.store.AddRefusals(ctx, id, rows, limits)
	if err != nil {
		return result, fmt.Errorf("listing refused messages: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listed += result.Added
	if result.Left < len(refusals) {
		s.report.LastMessageAt = time.Now()
	}
	return result, nil
}

// digest identifies a refusal. A webhook has no position of its own, so it includes the
// identity by which intake tells a retry from another webhook with the same body.
func (r *Refusal) digest(webhook bool) string {
	text := fmt.Appendf(nil, "%x %s", sha256.Sum256(r.Body), r.Position)
	if webhook && r.Envelope != nil {
		text = fmt.Appendf(text, " %s", r.Envelope.Identity)
		if r.Envelope.Query != "" { // a corrected transform may read it
			text = fmt.Appendf(text, " ?%s", r.Envelope.Query)
		}
	}
	sum := sha256.Sum256(text)
	if r.Copied {
		return storage.CopiedPrefix + hex.EncodeToString(sum[:16])
	}
	return hex.EncodeToString(sum[:16])
}

// Local returns the state, the lag (negative if unknown) and the counts since this process started.
func (s *Status) Local() (State, int64, Counts) {
	s.mu.Lock()
	defer s.mu.Unlock()
	node := &s.report.Node
	return State(node.State), node.Lag, node.Counts.Plus(Counts{Refused: s.listed})
}

// Reason returns why the source is failing on this node, or "" if it is not.
func (s *Status) Reason() Reason {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reason
}

func (s *Status) snapshot() storage.SourceReport {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.report
}

func (s *Status) markReported(c Counts) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.report.Reported = c
}

// storable shortens a text and replaces the bytes that PostgreSQL refuses. A text that
// cannot be stored would block the source.
func storable(text string) string {
	if len(text) > maxStatusString {
		text = text[:maxStatusString] + "…"
	}
	return strings.ToValidUTF8(strings.ReplaceAll(text, "\x00", "\uFFFD"), "\uFFFD")
}
