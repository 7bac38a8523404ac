package attemptlog

import (
	"strings"
	"unicode/utf8"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/credential"
)

// The limits apply to the recorded body and, separately, to the recorded headers.
// Successes keep less because they make up most of the database.
const (
	FailureBytes = 1 << 10
	SuccessBytes = 256
)

// Attempt.ResponseRecord is one byte of these flags, followed by "name:value\n" for
// each header. It is nil if there are neither flags nor headers.
const (
	flagBodyTruncated = 1 << iota
	flagHeadersTruncated
)

// Response is the start of a receiver's response.
type Response struct {
	Headers          string // "name:value\n" for each header, with names in lower case
	HeadersTruncated bool
	Body             []byte
	BodyTruncated    bool
}

// Record stores r in an attempt whose Code is set. redact removes the request's
// credentials from a text.
func Record(a *surehook.Attempt, r Response, redact func(string) string) {
	limit := FailureBytes
	if a.Code == surehook.OK {
		limit = SuccessBytes
	}
	if len(r.Body) > 0 {
		body := redact(string(r.Body))
		a.Response, r.BodyTruncated = []byte(truncate(body, limit)), r.BodyTruncated || len(body) > limit
	}
	if r.Headers == "" && !r.HeadersTruncated && !r.BodyTruncated {
		return
	}
	record := make([]byte, 1, 1+min(len(r.Headers), limit))
	for name, value := range r.Fields {
		value = redact(credential.MaskResponseHeader(name, value))
		if len(record)+len(name)+len(value)+1 > limit {
			r.HeadersTruncated = true
			continue
		}
		record = append(append(append(append(record, name...), ':'), value...), '\n')
	}
	if r.BodyTruncated {
		record[0] |= flagBodyTruncated
	}
	if r.HeadersTruncated {
		record[0] |= flagHeadersTruncated
	}
	a.ResponseRecord = record
}

// Recorded returns the response that Record stored.
func Recorded(a *surehook.Attempt) Response {
	if len(a.ResponseRecord) == 0 {
		// Older releases wrote neither record, and truncated without a flag.
		return Response{Body: a.Response, BodyTruncated: len(a.RequestRecord) == 0 && len(a.Response) >= FailureBytes}
	}
	flags := a.ResponseRecord[0]
	return Response{Headers: string(a.ResponseRecord[1:]), HeadersTruncated: flags&flagHeadersTruncated != 0,
		Body: a.Response, BodyTruncated: flags&flagBodyTruncated != 0}
}

// Fields iterates over the headers in the order received.
func (r Response) Fields(yield func(name, value string) bool) {
	for line := range strings.Lines(r.Headers) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ":")
		if !yield(name, value) {
			return
		}
	}
}

// truncate does not split a character, which would turn text into binary data.
func truncate(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	for end := limit; end > limit-utf8.UTFMax; end-- {
		if utf8.RuneStart(s[end]) {
			return s[:end]
		}
	}
	return s[:limit]
}
