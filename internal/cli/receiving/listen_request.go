package receiving

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/cli/receiving/diagnose"
	"github.com/surehook/surehook/receiver"
	"github.com/surehook/surehook/signing"
)

// received is one request, as --json prints it and --record keeps it.
type received struct {
	Time      time.Time        `json:"time"`
	Method    string           `json:"method"`
	Host      string           `json:"host,omitempty"`
	Path      string           `json:"path"`
	RawPath   string           `json:"raw_path,omitempty"` // as it was sent, if that is not the usual encoding of Path
	Query     string           `json:"query,omitempty"`
	ID        string           `json:"webhook_id"`
	Attempt   int              `json:"attempt,omitempty"`
	Seen      int              `json:"seen,omitempty"` // how often this event had come before
	Signature string           `json:"signature"`      // valid, unchecked, or why it was refused
	Causes    []diagnose.Cause `json:"causes,omitempty"`
	Status    int              `json:"status"`
	Header    http.Header      `json:"header"`
	Bytes     int              `json:"bytes"`
	Body      string           `json:"body"`                  // as it came: the signature is over its bytes
	Raw       []byte           `json:"body_base64,omitempty"` // in place of it, where it isn't UTF-8
	Events    []batchEvent     `json:"events,omitempty"`      // of a batch
	Challenge bool             `json:"challenge,omitempty"`   // a sentinel's verification, which was answered

	sent http.Header // Header, with the names as the sender wrote them
}

func (r *received) body() []byte {
	if r.Raw != nil {
		return r.Raw
	}
	return []byte(r.Body)
}

func (r *received) setBody(body []byte) {
	r.Bytes = len(body)
	r.Body = ""
	r.Raw = nil
	if utf8.Valid(body) {
		r.Body = string(body)
	} else {
		r.Raw = body
	}
}

// ServeHTTP implements http.Handler.
func (l *listener) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, req.Body, maxListened))
	sent := asSent(req)
	if err != nil {
		status := http.StatusBadRequest
		if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
			status = http.StatusRequestEntityTooLarge
		}
		l.c.Say("cannot read the request body, responded %d: %s", status, err)
		http.Error(w, "cannot read the request body", status)
		return
	}
	r := received{Time: l.now().UTC().Truncate(time.Millisecond), Method: req.Method, Path: req.URL.Path, Query: req.URL.RawQuery,
		Host: req.Host, RawPath: req.URL.RawPath, Attempt: attemptOf(req.Header), Header: req.Header, Status: l.status, sent: sent}
	r.setBody(body)
	right := l.judge(&r)
	if right && l.answerChallenge(w, &r) {
		l.print(&r)
		return
	}
	seen := l.countEvents(&r, right)
	switch {
	case !right:
	case l.fail.times > seen:
		r.Status = l.fail.status
	case l.forward != nil:
		l.sendOn(w, req, &r)
		l.print(&r)
		return
	}
	if l.wait(req) {
		w.WriteHeader(r.Status)
	}
	l.print(&r)
}

// answerChallenge passes a sentinel's verification whatever failures are simulated, so that
// they can be tried on its deliveries. With --forward, the application must answer.
func (l *listener) answerChallenge(w http.ResponseWriter, r *received) bool {
	if l.forward != nil {
		return false
	}
	r.Challenge = receiver.AnswerChallenge(w, receiver.Message{ID: r.ID, Body: r.body()})
	if r.Challenge {
		r.Status = http.StatusOK
	}
	return r.Challenge
}

// wait is --delay; false: the sender has hung up meanwhile.
func (l *listener) wait(req *http.Request) bool {
	if l.delay == 0 {
		return true
	}
	timer := time.NewTimer(l.delay)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-req.Context().Done():
		return false
	}
}

// judge sets the verdict and, where it is a refusal, its status and causes.
func (l *listener) judge(r *received) (right bool) {
	recorded := r.Events
	r.Events = nil
	if l.custom != nil { // it sends no batches
		return l.custom.verify(r, l.secrets, l.now())
	}
	if !l.verify(r) {
		return false
	}
	events, err := batchEvents(l.scheme, r.Header, r.body())
	if err != nil {
		r.Signature = whyNot(err)
		r.Status = http.StatusBadRequest
		return false
	}
	for i := range min(len(events), len(recorded)) {
		events[i].Seen = recorded[i].Seen
	}
	r.Events = events
	return true
}

// verify is the part of judge that needs a secret.
func (l *listener) verify(r *received) (right bool) {
	r.Signature, r.ID = "unchecked", r.Header.Get(signing.HeaderID)
	if l.rc == nil {
		return true
	}
	body := r.body()
	req := (&http.Request{Method: r.Method, Header: r.Header, Body: io.NopCloser(bytes.NewReader(body))})
	if req.Method == http.MethodDelete { // the receiver package refuses it, but it is signed like a POST
		req.Method = http.MethodPost
	}
	m, err := l.rc.Verify(nil, req)
	if m.ID != "" {
		r.ID = m.ID
	}
	if err == nil {
		r.Signature = "valid"
		if m.Attempt > 0 {
			r.Attempt = m.Attempt
		}
		return true
	}
	r.Signature, r.Status = err.Error(), http.StatusBadRequest
	if e, ok := errors.AsType[*receiver.Error](err); ok {
		r.Signature, r.Status = whyNot(e.Reason), e.Status
	}
	if errors.Is(err, receiver.ErrBatch) {
		return false // the signature is valid, so there is nothing to diagnose
	}
	v, err := diagnose.Judge(diagnose.Input{Scheme: l.scheme, Secrets: l.secrets, Header: r.Header, Body: body, Now: l.now(), Tolerance: signing.Tolerance, Search: 10 * time.Minute})
	if err == nil {
		r.Causes = v.Causes
	}
	return false
}

// countEvents records the arrival of a request's events. It returns the number of
// earlier arrivals of the event that has had the fewest.
func (l *listener) countEvents(r *received, right bool) int {
	if r.Events == nil {
		r.Seen = l.count(r.ID, right)
		return r.Seen
	}
	fewest := math.MaxInt
	for i := range r.Events {
		r.Events[i].Seen = l.count(r.Events[i].ID, right)
		fewest = min(fewest, r.Events[i].Seen)
	}
	return fewest
}

// count tells how often a right request of this event had come before.
func (l *listener) count(id string, right bool) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := l.seen[id]
	if right && (n > 0 || len(l.seen) < maxCounted) {
		l.seen[id] = n + 1
	}
	return n
}

// print shows the request and keeps it.
func (l *listener) print(r *received) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.record != nil {
		if err := (&kit.Output{W: l.record}).Value(r); err != nil {
			l.c.Say("surehook: cannot record the request: %s", err)
		}
	}
	r = l.custom.shown(r)
	if l.c.JSON {
		if err := l.c.Out.Value(r); err != nil {
			l.c.Say("surehook: %s", err)
		}
	} else {
		l.text(r)
	}
	if l.left > 0 && !r.Challenge {
		if l.left--; l.left == 0 {
			close(l.done)
		}
	}
}

func (l *listener) text(r *received) {
	o := l.c.Out
	mark := o.Paint(kit.Yellow, r.Signature)
	switch {
	case r.Signature == "valid":
		mark = o.Paint(kit.Green, "valid signature")
	case len(l.secrets) > 0:
		mark = o.Paint(kit.Red, "rejected: "+r.Signature)
	}
	again := ""
	if r.Attempt > 1 {
		again = fmt.Sprintf(", attempt %d", r.Attempt)
	}
	if r.Seen > 0 && r.ID != "" {
		again += fmt.Sprintf(", seen %s before", kit.Plural(r.Seen, "time", "times"))
	}
	o.Line("%s  %s %s  %s%s  %s  %s, responded %d", kit.Clock(r.Time), kit.Printable(r.Method), kit.Printable(r.Path), kit.Printable(r.ID), again, mark, kit.Plural(r.Bytes, "byte", "bytes"), r.Status)
	causes(l.c, r.Causes)
	l.headers(r.Header)
	l.printBody(r)
}

// printBody shows a batch event by event, and a form field by field, unless --raw is set.
func (l *listener) printBody(r *received) {
	o := l.c.Out
	body := r.body()
	if note := missingBatchHeaderNote(r.Header, body); note != "" {
		o.Line("  %s", note)
	}
	for i, e := range r.Events {
		printBatchEvent(l.c, r.Events, i)
		if !l.raw {
			o.Line("    %s", kit.IndentLines(l.shown(e.body), 4))
		}
	}
	if r.Events != nil && !l.raw {
		return
	}
	if !l.raw && strings.HasPrefix(r.Header.Get("Content-Type"), "application/x-www-form-urlencoded") {
		body = formLines(body)
	}
	if shown := l.shown(body); shown != "" {
		o.Line("  %s", kit.IndentLines(shown, 2))
	}
}

// formLines decodes a form into one line per field. It returns any other body unchanged,
// because curl labels JSON as a form by default.
func formLines(body []byte) []byte {
	if json.Valid(body) {
		return body
	}
	var lines []byte
	for field := range strings.SplitSeq(string(body), "&") {
		name, value, ok := strings.Cut(field, "=")
		if !ok {
			return body
		}
		line, err := url.QueryUnescape(name + " = " + value)
		if err != nil {
			return body
		}
		lines = append(lines, kit.OneLine(line)+"\n"...)
	}
	return lines
}

// headers shows those that are about the event, or all.
func (l *listener) headers(h http.Header) {
	var names []string
	for name := range h {
		low := strings.ToLower(name)
		about := strings.HasPrefix(low, "webhook-") || strings.HasPrefix(low, "surehook-") || strings.Contains(low, "signature") || strings.HasPrefix(low, "x-purplewolf-") || low == "content-type"
		if l.full || about || l.custom != nil && l.custom.format.HasHeader(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		for _, value := range h[name] {
			l.c.Out.Line("  %s %s", l.c.Out.Paint(kit.Dim, kit.Printable(name)+":"), kit.Printable(value))
		}
	}
}

// shown is the body as the screen gets it: JSON is indented, token by token as
// it came.
func (l *listener) shown(body []byte) string {
	var indented bytes.Buffer
	if !l.raw && json.Indent(&indented, body, "", "  ") == nil {
		body = bytes.TrimSpace(indented.Bytes())
	}
	if l.full || len(body) <= maxShown {
		return string(body)
	}
	cut := body[:maxShown]
	for len(cut) > 0 && !utf8.RuneStart(body[len(cut)]) {
		cut = cut[:len(cut)-1]
	}
	return fmt.Sprintf("%s … and %s", cut, kit.Plural(len(body)-len(cut), "more byte", "more bytes"))
}
