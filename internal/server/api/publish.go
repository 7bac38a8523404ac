package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/server/eventjson"
	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/publish"
	"github.com/surehook/surehook/internal/service/validation"
)

// publishOne answers POST /v1/events.
func (s *server) publishOne(w http.ResponseWriter, r *http.Request, c *access.Principal) ([]byte, error) {
	name := r.Header.Get("Idempotency-Key")
	if err := validation.CheckIdempotencyKey(name); err != nil {
		return nil, err
	}
	as, err := formOf(r, false)
	if err != nil {
		return nil, err
	}
	if conn, ok := connOf(r); ok {
		conn.ignoreDisconnect.Store(true)
	}
	body, done, err := s.eventBodies.read(w, r, c, as == formBinary)
	if err != nil {
		return nil, err
	}
	defer done()
	if as != formBinary {
		if body, err = eventjson.Text(body); err != nil {
			return nil, err
		}
	}
	var ev surehook.Event
	ev.Trace, ev.TraceState = eventjson.TraceContext(r.Header)
	if err := decodeEvent(r, as, body, "", &ev); err != nil {
		return nil, err
	}
	if 2*len(ev.Data) < len(body) {
		ev.Data = bytes.Clone(ev.Data) // not to hold what surrounds it
	}
	rc, err := s.svc.Publish.Publish(r.Context(), c, publish.Request{Event: ev, IdempotencyKey: name, CloudEvent: as != formPlain})
	if err != nil {
		return nil, err
	}
	return append(receipt(make([]byte, 0, 128), &rc), '\n'), nil
}

// decodeEvent reads one event.
func decodeEvent(r *http.Request, as form, body []byte, prefix string, ev *surehook.Event) error {
	switch as {
	case formPlain:
		return eventjson.Decode(body, prefix, ev)
	case formBinary:
		return eventjson.DecodeBinary(r.Header, body, ev)
	}
	return eventjson.DecodeStructured(body, prefix, ev)
}

// fieldPrefixes returns the start of the field paths in errors, for each position in a batch.
var fieldPrefixes = sync.OnceValue(func() []string {
	prefixes := make([]string, publish.MaxBatch)
	for i := range prefixes {
		prefixes[i] = fmt.Sprintf("events[%d].", i)
	}
	return prefixes
})

// publishMany answers POST /v1/events/batch.
func (s *server) publishMany(w http.ResponseWriter, r *http.Request, c *access.Principal) ([]byte, error) {
	name := r.Header.Get("Idempotency-Key")
	if err := validation.CheckIdempotencyKey(name); err != nil {
		return nil, err
	}
	as, err := formOf(r, true)
	if err != nil {
		return nil, err
	}
	body, done, err := s.batchBodies.read(w, r, c, false)
	if err != nil {
		return nil, err
	}
	defer done()
	if body, err = eventjson.Text(body); err != nil {
		return nil, err
	}
	read := eventjson.Batch
	if as == formBatch {
		read = eventjson.CloudBatch
	}
	raw, err := read(body)
	if err != nil {
		return nil, err
	}
	in := publish.BatchRequest{Events: make([]surehook.Event, len(raw)), IdempotencyKey: name, CloudEvents: as == formBatch}
	trace, traceState := eventjson.TraceContext(r.Header)
	prefixes := fieldPrefixes()
	for i := range raw {
		ev := &in.Events[i]
		ev.Trace = trace
		ev.TraceState = traceState
		if err := decodeEvent(r, as, raw[i], prefixes[i], ev); err != nil {
			if in.Malformed == nil {
				in.Malformed = map[int]error{}
			}
			in.Malformed[i] = err
			continue
		}
		ev.Data = bytes.Clone(ev.Data) // one event in a lane must not hold the whole body
	}
	receipts, err := s.svc.Publish.PublishBatch(r.Context(), c, in)
	if err != nil {
		return nil, err
	}
	for i := range receipts {
		if quota, ok := errors.AsType[*surehook.QuotaError](receipts[i].Err); ok {
			w.Header().Set("Retry-After", strconv.Itoa(quota.RetryAfter))
			break
		}
	}
	return s.results(receipts, c), nil
}

func (s *server) results(receipts []engine.Receipt, c *access.Principal) []byte {
	b := append(make([]byte, 0, 80*len(receipts)+16), `{"results":[`...)
	for i := range receipts {
		if i > 0 {
			b = append(b, ',')
		}
		if receipts[i].Err == nil {
			b = receipt(b, &receipts[i])
			continue
		}
		b = append(b, s.refusal(i, receipts[i].Err, c)...)
	}
	return append(b, "]}\n"...)
}

// refusal is one event's error, with its paths as they stand in the batch.
func (s *server) refusal(i int, err error, c *access.Principal) []byte {
	p := s.problem(c.RequestID, err)
	prefix := fmt.Sprintf("events[%d]", i)
	out := BatchResult{Error: &BatchError{Code: p.Code, Message: p.Detail, Details: p.Details, Errors: make([]surehook.FieldError, len(p.Errors))}}
	for j, f := range p.Errors {
		switch {
		case strings.HasPrefix(f.Path, prefix):
		case f.Path == "body":
			f.Path = prefix
		default: // the engine and the catalogue don't know about batches
			f.Path = prefix + "." + f.Path
		}
		out.Error.Errors[j] = f
	}
	b, err := json.Marshal(out)
	if err != nil {
		return []byte(`{"error":{"code":"internal","message":""}}`) // strings always marshal
	}
	return b
}

// receipt appends a Receipt.
func receipt(b []byte, r *engine.Receipt) []byte {
	b = append(b, `{"id":"`...)
	b = append(b, r.ID...) // letters, digits and _:- need no escape
	b = append(b, `","duplicate":`...)
	b = strconv.AppendBool(b, r.Duplicate)
	b = append(b, `,"deliveries":`...)
	b = strconv.AppendInt(b, int64(r.Deliveries), 10)
	if !r.DeliverAt.IsZero() {
		b = r.DeliverAt.UTC().AppendFormat(append(b, `,"deliver_at":`...), `"2006-01-02T15:04:05.000Z"`)
	}
	if r.Status != "" {
		b = strconv.AppendQuote(append(b, `,"status":`...), string(r.Status))
	}
	return append(b, '}')
}

// checkMedia refuses a body that doesn't claim to be JSON. No claim is fine.
func checkMedia(r *http.Request) error {
	ct := r.Header.Get("Content-Type")
	if ct == "" || ct == "application/json" {
		return nil
	}
	media, params, err := mime.ParseMediaType(ct)
	if charset := params["charset"]; err == nil && media == "application/json" && (charset == "" || strings.EqualFold(charset, "utf-8")) {
		return nil
	}
	return httperror.New(httperror.CodeMedia, "unsupported content type; send Content-Type: application/json with a UTF-8 body", nil)
}
