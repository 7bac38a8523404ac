// Package row is how the stores write down values that have no type of their own
// in a database. All stores do it alike, so that data can move between them.
package row

import (
	"encoding/json"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// List is how lists of text are stored.
func List(v []string) string {
	if len(v) == 0 {
		return "[]"
	}
	b, _ := json.Marshal(v) // a []string always marshals
	return string(b)
}

// Item is how a text stands in a List. Its quotes delimit it: it is in a list that
// has the text as an item, and in no other.
func Item(text string) string { return strings.Trim(List([]string{text}), "[]") }

// ParseList is List backwards.
func ParseList[T string | []byte](raw T) ([]string, error) {
	if string(raw) == "[]" {
		return nil, nil
	}
	var v []string
	if err := json.Unmarshal([]byte(raw), &v); err != nil {
		return nil, fmt.Errorf("cannot read a stored list: %w", err)
	}
	return v, nil
}

// Headers is how an endpoint's headers are stored.
func Headers(v map[string]string) string {
	if len(v) == 0 {
		return "{}"
	}
	b, _ := json.Marshal(v) // strings always marshal
	return string(b)
}

// ParseHeaders is Headers backwards.
func ParseHeaders[T string | []byte](raw T) (map[string]string, error) {
	if string(raw) == "{}" {
		return nil, nil
	}
	var v map[string]string
	if err := json.Unmarshal([]byte(raw), &v); err != nil {
		return nil, fmt.Errorf("cannot read stored headers: %w", err)
	}
	return v, nil
}

// tracestate is the name under which Event.TraceState is stored among the event's headers.
// No event may have a header of that name, and a version without the field sends it as one.
const tracestate = "tracestate"

// textLimit is the same for Event.TextLimit.
const textLimit = "surehook-text-limit"

// EventHeaders returns the stored form of an event's Headers, TraceState and TextLimit, which is empty for most events.
func EventHeaders(e *surehook.Event) string {
	if e.TraceState == "" && e.TextLimit == 0 {
		if len(e.Headers) == 0 {
			return ""
		}
		return Headers(e.Headers)
	}
	headers := map[string]string{}
	if e.TraceState != "" {
		headers[tracestate] = e.TraceState
	}
	if e.TextLimit != 0 {
		headers[textLimit] = strconv.Itoa(e.TextLimit)
	}
	maps.Copy(headers, e.Headers)
	return Headers(headers)
}

// parseEventHeaders reverses EventHeaders.
func parseEventHeaders[T string | []byte](e *surehook.Event, raw T) error {
	e.Headers, e.TraceState, e.TextLimit = nil, "", 0
	if len(raw) == 0 {
		return nil
	}
	headers, err := ParseHeaders(raw)
	if limit, found := headers[textLimit]; found {
		e.TextLimit, err = strconv.Atoi(limit)
	}
	e.TraceState = headers[tracestate]
	delete(headers, tracestate)
	delete(headers, textLimit)
	if len(headers) > 0 {
		e.Headers = headers
	}
	return err
}

// WebhookIDs returns the stored form of an event's WebhookIDs. An ID has no spaces.
func WebhookIDs(e *surehook.Event) string { return strings.Join(e.WebhookIDs, " ") }

// ParseWebhookIDs reverses WebhookIDs. Only the empty text gives nil, so damage cannot
// open an event to every endpoint.
func ParseWebhookIDs(text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(text, " ")
}

// limits is how surehook.Limits are stored: durations in milliseconds.
type limits struct {
	Waits       []int64 `json:"waits,omitempty"`
	Attempts    int     `json:"attempts,omitempty"`
	Timeout     int64   `json:"timeout,omitempty"`
	Rate        float64 `json:"rate,omitempty"`
	Concurrency int     `json:"concurrency,omitempty"`
	Paused      bool    `json:"paused,omitempty"`
	MaxWait     int64   `json:"max_wait,omitempty"`
	Initial     int     `json:"initial_concurrency,omitempty"`

	// Adaptive marks a missing Concurrency as intended. A node of 1.3 reads a row that has
	// neither as capped at unmarkedConcurrency, and can still write such a row.
	Adaptive bool `json:"adaptive,omitempty"`

	// Hold is set while a background replay holds the endpoint. Paused is then true, for
	// SQL, and Hold has the endpoint's own setting.
	Hold *hold `json:"hold,omitempty"`
}

type hold struct {
	Paused bool `json:"own_pause,omitempty"`
}

// unmarkedConcurrency was the default cap before concurrency became adaptive.
const unmarkedConcurrency = 8

// EndpointLimits returns the stored form of an endpoint's Limits and Recovering. It fails
// if the rate is not a number.
func EndpointLimits(e *surehook.Endpoint) (string, error) {
	l := e.Limits
	out := limits{Attempts: l.Attempts, Timeout: l.Timeout.Milliseconds(), Rate: l.Rate, Concurrency: l.Concurrency, Paused: l.Paused}
	out.MaxWait = l.MaxWait.Milliseconds()
	out.Initial = l.InitialConcurrency
	out.Adaptive = l.Concurrency == 0
	if e.Recovering {
		out.Paused = true
		out.Hold = &hold{Paused: l.Paused}
	}
	for _, w := range l.Waits {
		out.Waits = append(out.Waits, w.Milliseconds())
	}
	b, err := json.Marshal(out)
	return string(b), err
}

// ParseLimits is Limits backwards. A pulled endpoint never gets unmarkedConcurrency.
func ParseLimits[T string | []byte](raw T, pulled bool) (surehook.Limits, error) {
	l, _, err := parseLimits([]byte(raw), pulled)
	return l, err
}

// ParseEndpointLimits is the inverse of EndpointLimits.
func ParseEndpointLimits(text string, e *surehook.Endpoint) (err error) {
	e.Limits, e.Recovering, err = parseLimits([]byte(text), e.Pulled())
	return err
}

func parseLimits(raw []byte, pulled bool) (_ surehook.Limits, recovering bool, _ error) {
	var in limits
	if err := json.Unmarshal(raw, &in); err != nil {
		return surehook.Limits{}, false, fmt.Errorf("cannot read stored limits: %w", err)
	}
	if in.Hold != nil {
		in.Paused = in.Hold.Paused
	}
	out := surehook.Limits{Attempts: in.Attempts, Timeout: time.Duration(in.Timeout) * time.Millisecond, Rate: in.Rate, Concurrency: in.Concurrency, Paused: in.Paused}
	out.MaxWait = time.Duration(in.MaxWait) * time.Millisecond
	out.InitialConcurrency = in.Initial
	if in.Concurrency == 0 && !in.Adaptive && !pulled {
		out.Concurrency = unmarkedConcurrency
	}
	for _, w := range in.Waits {
		out.Waits = append(out.Waits, time.Duration(w)*time.Millisecond)
	}
	return out, in.Hold != nil, nil
}

// PageSize is how many rows a page has. The cap is one more than the largest API
// page, so that the API can tell whether another page follows.
func PageSize(p surehook.Page) int { return min(max(p.Limit, 1), 1001) }

// CeilMillis is a bound in whole milliseconds: stored times are cut to them, so
// that a row of 12.3 ms stored as 12 isn't before a bound of 12.3 ms by chance
// alone, and x ≥ ceil(bound) is what x ≥ bound means for whole x.
func CeilMillis(t time.Time) int64 {
	ms := t.UnixMilli()
	if t.Sub(time.UnixMilli(ms)) > 0 {
		ms++
	}
	return ms
}

const maxBuckets = 10_000

// Buckets makes the buckets of a window: every step has one.
func Buckets(since, until time.Time, step time.Duration) ([]storage.StatsBucket, error) {
	if step < time.Millisecond || !since.Before(until) {
		return nil, surehook.Invalid("step", "the time range and the step must be positive")
	}
	window := until.Sub(since)
	n := window / step
	if window%step > 0 {
		n++
	}
	if n > maxBuckets {
		return nil, surehook.Invalid("step", "is too small for the time range")
	}
	out := make([]storage.StatsBucket, n)
	for i := range out {
		out[i].Start = since.Add(time.Duration(i) * step)
	}
	return out, nil
}

// OfTenant is an audit entry about what belongs to a tenant, which the store alone
// knows.
func OfTenant(a *surehook.AuditEntry, tenant string) *surehook.AuditEntry {
	if a == nil {
		return nil
	}
	b := *a
	b.Tenant = tenant
	return &b
}
