package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"mime"
	"net/http"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/service"
)

const eventOverhead = 64 << 10 // an event's fields beside its data

// publishOne answers POST /v1/events.
func (s *server) publishOne(w http.ResponseWriter, r *http.Request, c *service.Principal) ([]byte, error) {
	name := r.Header.Get("Idempotency-Key")
	if err := service.CheckIdempotencyKey(name); err != nil {
		return nil, err
	}
	as, err := formOf(r, false)
	if err != nil {
		return nil, err
	}
	if conn, ok := connOf(r); ok {
		conn.ignoreDisconnect.Store(true)
		defer conn.ignoreDisconnect.Store(false)
	}
	body, done, err := s.eventBodies.read(w, r, c, as == formBinary)
	if err != nil {
		return nil, err
	}
	defer done()
	if as != formBinary {
		if body, err = jsonText(body); err != nil {
			return nil, err
		}
	}
	ev := surehook.Event{Trace: traceparent(r.Header)}
	if err := decodeEvent(r, as, body, "", &ev); err != nil {
		return nil, err
	}
	if 2*len(ev.Data) < len(body) {
		ev.Data = bytes.Clone(ev.Data) // not to hold what surrounds it
	}
	rc, err := s.svc.Publish(r.Context(), c, service.PublishRequest{Event: ev, IdempotencyKey: name, CloudEvent: as != formPlain})
	if err != nil {
		return nil, err
	}
	return append(receipt(make([]byte, 0, 128), &rc), '\n'), nil
}

// decodeEvent reads one event.
func decodeEvent(r *http.Request, as form, body []byte, prefix string, ev *surehook.Event) error {
	if as != formPlain {
		var err error
		*ev, err = decodeCloudEvent(r, as, body, prefix, *ev)
		return err
	}
	d := decoder{service.FieldErrors{Prefix: prefix}}
	return d.result(d.event(body, ev))
}

// decodeCloudEvent works on a copy of the event. Its decoder moves the event to
// the heap, and plain events should not pay for that.
func decodeCloudEvent(r *http.Request, as form, body []byte, prefix string, ev surehook.Event) (surehook.Event, error) {
	d := decoder{service.FieldErrors{Prefix: prefix}}
	var syntax error
	if as == formBinary {
		d.cloudHeaders(r.Header, body, &ev)
	} else {
		syntax = d.cloudEvent(body, &ev)
	}
	return ev, d.result(syntax)
}

// result returns the syntax error if there is one, and otherwise the field errors.
func (d *decoder) result(syntax error) error {
	switch {
	case syntax == nil:
		return d.Err()
	case d.Prefix != "":
		return surehook.Invalid(strings.TrimSuffix(d.Prefix, "."), syntax.Error())
	}
	return bodyError(syntax)
}

// publishMany answers POST /v1/events/batch.
func (s *server) publishMany(w http.ResponseWriter, r *http.Request, c *service.Principal) ([]byte, error) {
	name := r.Header.Get("Idempotency-Key")
	if err := service.CheckIdempotencyKey(name); err != nil {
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
	if body, err = jsonText(body); err != nil {
		return nil, err
	}
	read := batch
	if as == formBatch {
		read = cloudBatch
	}
	raw, err := read(body)
	if err != nil {
		return nil, err
	}
	in := service.PublishBatchRequest{Events: make([]surehook.Event, len(raw)), IdempotencyKey: name, CloudEvents: as == formBatch}
	trace := traceparent(r.Header)
	for i := range raw {
		ev := &in.Events[i]
		ev.Trace = trace
		if err := decodeEvent(r, as, raw[i], fmt.Sprintf("events[%d].", i), ev); err != nil {
			if in.Malformed == nil {
				in.Malformed = map[int]error{}
			}
			in.Malformed[i] = err
			continue
		}
		ev.Data = bytes.Clone(ev.Data) // one event in a lane must not hold the whole body
	}
	receipts, err := s.svc.PublishBatch(r.Context(), c, in)
	if err != nil {
		return nil, err
	}
	return s.results(receipts, c), nil
}

func (s *server) results(receipts []engine.Receipt, c *service.Principal) []byte {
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
func (s *server) refusal(i int, err error, c *service.Principal) []byte {
	p := s.problem(c.RequestID, err)
	prefix := fmt.Sprintf("events[%d]", i)
	out := BatchResult{Error: &BatchError{Code: p.Code, Message: p.Detail, Errors: make([]surehook.FieldError, len(p.Errors))}}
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

// receipt appends {id, duplicate, deliveries}.
func receipt(b []byte, r *engine.Receipt) []byte {
	b = append(b, `{"id":"`...)
	b = append(b, r.ID...) // letters, digits and _:- need no escape
	b = append(b, `","duplicate":`...)
	b = strconv.AppendBool(b, r.Duplicate)
	b = append(b, `,"deliveries":`...)
	b = strconv.AppendInt(b, int64(r.Deliveries), 10)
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

// traceparent gives the publisher's trace context when it is a valid one of
// version 00; anything else is as if it weren't there, as the standard has it.
func traceparent(h http.Header) string {
	v := h["Traceparent"]
	if len(v) != 1 || len(v[0]) != 55 {
		return ""
	}
	t := v[0]
	if t[:3] != "00-" || t[35] != '-' || t[52] != '-' || !hexDigits(t[3:35]) || !hexDigits(t[36:52]) || !hexDigits(t[53:]) {
		return ""
	}
	if strings.Trim(t[3:35], "0") == "" || strings.Trim(t[36:52], "0") == "" {
		return ""
	}
	return t
}

func hexDigits(s string) bool {
	for i := range len(s) {
		if c := s[i]; (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			return false
		}
	}
	return true
}
