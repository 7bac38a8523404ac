// Package accept says which events are taken in, and gives them what they lack:
// in one place for the engine and for what writes into a store's outbox. It also
// defines event types and the filters with which endpoints select events.
//
// Guarantee: what it lets through can be delivered faithfully, and what it
// refuses is refused with the name of the field and never its value.
package accept

import (
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/oklog/ulid/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/rawjson"
)

// Bounds of an event.
type Bounds struct {
	Bytes    int // of its data
	Subjects int
}

// MaxSubject is the size limit of a subject in bytes.
const MaxSubject = 256

// Usual are the bounds where nobody set others.
var Usual = Bounds{Bytes: 1 << 20, Subjects: 16}

// Event checks an event of a caller's and makes it ready to be stored: what
// isn't the caller's to say is cleared, and an id and a time are given where
// there are none.
func Event(ev *surehook.Event, most Bounds, now time.Time, newULID func(time.Time) string) error {
	var err error
	if ev.Message != nil {
		err = checkMessage(ev, most)
	} else {
		err = check(ev, most)
	}
	if err != nil {
		return err
	}
	if ev.Platform && ev.Tenant != "" {
		return surehook.Invalid("platform", "cannot be true for an event that has a tenant")
	}
	if err := checkHeaders(ev.Headers); err != nil {
		return err
	}
	if err := checkWebhookIDs(ev.WebhookIDs); err != nil {
		return err
	}
	if ev.DeliverAt, err = DeliverAt("deliver_at", ev.DeliverAt, now); err != nil {
		return err
	}
	ev.CanceledAt = time.Time{}
	ev.Key, ev.Sequence, ev.About, ev.Erased = 0, 0, "", false // ours to say
	ev.Damaged = ""
	ev.Failure = ""
	if !traceparent(ev.Trace) {
		ev.Trace = "" // as the standard for it says
		ev.TraceState = ""
	}
	ev.TraceState = tracestate(ev.TraceState)
	if ev.ID == "" {
		ev.ID = "evt_" + newULID(now)
	}
	if ev.OccurredAt.IsZero() {
		ev.OccurredAt = now
	}
	ev.OccurredAt = ev.OccurredAt.UTC().Truncate(time.Millisecond)
	return nil
}

// DeliverAt returns a delivery time as it is stored: zero unless it is in the future,
// and rounded up to a millisecond. field names it in an error.
func DeliverAt(field string, at, now time.Time) (time.Time, error) {
	if !at.After(now) {
		return time.Time{}, nil
	}
	if at.Sub(now) > surehook.MaxScheduleAhead {
		return time.Time{}, surehook.Invalid(field, "must be at most 30 days ahead")
	}
	return at.UTC().Add(time.Millisecond - 1).Truncate(time.Millisecond), nil
}

// Events is Event for all that a caller adds in one transaction: all are taken,
// or none. The events given stay as they are.
func Events(events []surehook.Event, now time.Time) ([]*surehook.Event, error) {
	out := make([]*surehook.Event, len(events))
	for i := range events {
		ev := events[i]
		// The outbox stores neither of these.
		ev.Message = nil
		ev.TraceState = ""
		if err := Event(&ev, Usual, now, newULID); err != nil {
			return nil, among(err, i, len(events))
		}
		out[i] = &ev
	}
	return out, nil
}

// among names the event too, where there are several.
func among(err error, i, n int) error {
	invalid, ok := errors.AsType[*surehook.Error](err)
	if !ok || n == 1 || len(invalid.Fields) == 0 {
		return err
	}
	return surehook.Invalid(fmt.Sprintf("events[%d].%s", i, invalid.Fields[0].Path), invalid.Fields[0].Message)
}

// newULID needs no process of its own to be unique.
func newULID(now time.Time) string {
	return ulid.MustNew(ulid.Timestamp(now), cryptorand.Reader).String() // which never fails
}

// EventID tells ids that can be a webhook-id: no dot, which the signature uses.
func EventID(s string) bool {
	for i := range len(s) {
		if c := s[i]; !alnum(c) && c != '-' && c != '_' && c != ':' {
			return false
		}
	}
	return len(s) >= 1 && len(s) <= 200
}

// traceparent tells values of the W3C header of that name: four groups of hex
// digits. It goes into a header, so nothing else may.
func traceparent(s string) bool {
	if len(s) != 55 {
		return false
	}
	for i := range len(s) {
		switch c := s[i]; i {
		case 2, 35, 52:
			if c != '-' {
				return false
			}
		default:
			if !(c >= '0' && c <= '9' || c >= 'a' && c <= 'f') {
				return false
			}
		}
	}
	return true
}

// Printable tells names of tenants and the like: ASCII without spaces.
func Printable(s string) bool {
	for i := range len(s) {
		if s[i] <= ' ' || s[i] > '~' {
			return false
		}
	}
	return len(s) <= 200
}

// Segment tells names that a path can hold: whoever follows one with a . or .. in it gets
// elsewhere.
func Segment(s string) bool { return s != "" && s != "." && s != ".." && Printable(s) }

func alnum(c byte) bool { return c >= '0' && c <= '9' || c >= 'A' && c <= 'Z' || c >= 'a' && c <= 'z' }

// subject tells texts that every store can keep: PostgreSQL's can't hold a NUL.
func subject(s string) bool {
	return s != "" && len(s) <= MaxSubject && utf8.ValidString(s) && !strings.Contains(s, "\x00")
}

// check refuses what can't be delivered faithfully. Messages name the field and
// never the value. The function surehook.enqueue of store/postgres says the same
// in SQL.
func check(ev *surehook.Event, most Bounds) error {
	switch {
	case ev.Type == "":
		return surehook.Invalid("type", "is required")
	case !ValidType(ev.Type):
		return surehook.Invalid("type", TypeRule)
	case ReservedType(ev.Type):
		return surehook.Invalid("type", "is reserved for Surehook's own events")
	case ev.ID != "" && !EventID(ev.ID):
		return surehook.Invalid("id", "must be at most 200 characters of A-Z a-z 0-9 _ : - (no dot)")
	case !ev.OccurredAt.IsZero() && (ev.OccurredAt.UTC().Year() < 1 || ev.OccurredAt.UTC().Year() > 9999):
		return surehook.Invalid("occurred_at", "must be in the years 1 to 9999")
	case len(ev.Data) == 0:
		return surehook.Invalid("data", "is required; it may be any JSON value")
	case len(ev.Data) > most.Bytes:
		return surehook.Invalid("data", fmt.Sprintf("must be at most %d bytes", most.Bytes))
	case !utf8.Valid(ev.Data):
		return surehook.Invalid("data", "must be valid UTF-8")
	case rawjson.Valid(ev.Data, rawjson.MaxDepth):
	case rawjson.ExceedsDepth(ev.Content(), rawjson.MaxDepth):
		return surehook.Invalid("data", rawjson.DepthRule)
	case !rawjson.Valid(ev.Data, rawjson.MaxDepth+1): // the stored form of a CloudEvent adds a level
		return surehook.Invalid("data", "must be one JSON value")
	}
	for _, f := range [...]struct{ name, value string }{{"tenant_id", ev.Tenant}, {"identity_id", ev.Identity}, {"owner", ev.Owner}} {
		if !Printable(f.value) {
			return surehook.Invalid(f.name, "must be at most 200 printable ASCII characters without spaces")
		}
	}
	if len(ev.Subjects) > most.Subjects {
		return surehook.Invalid("subjects", fmt.Sprintf("must have at most %d entries", most.Subjects))
	}
	if i := slices.IndexFunc(ev.Subjects, func(s string) bool { return !subject(s) }); i >= 0 {
		return surehook.Invalid(fmt.Sprintf("subjects[%d]", i), "must be 1 to 256 bytes of UTF-8 without NUL")
	}
	return nil
}

// APIVersion refuses what can't be a date, or another name of a version.
func APIVersion(v string) error {
	if v == "" || len(v) > 40 || !Printable(v) || strings.ContainsAny(v, `"\\<>&`) {
		return errors.New("must have 1 to 40 printable ASCII characters without spaces and quotes, such as 2026-10-01")
	}
	return nil
}
