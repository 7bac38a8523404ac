// Package diagnose finds out why a request's signature is wrong: which single
// thing, or which two, would make it right. It tries the mistakes that people
// make: with secrets, bodies, timestamps, ids and headers.
//
// It guarantees that a cause is named only when the signature matches once it
// is mended, or when it is plain to see; a guess is called one. A secret is
// never part of what it says.
package diagnose

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook/signing"
)

// Input is a request as it was captured, and what it is to be judged by.
type Input struct {
	Scheme    string   // one of Schemes
	Secrets   []string // as somebody pasted them
	Header    http.Header
	Body      []byte
	Now       time.Time
	Tolerance time.Duration // 0: any age
	Search    time.Duration // how far around the stated time others are tried
}

// Cause is something that is wrong.
type Cause struct {
	Code   string `json:"code"`
	Text   string `json:"text"`
	Advice string `json:"advice,omitempty"`
}

// Verdict is what was found.
type Verdict struct {
	Valid   bool  // it would be accepted
	Matches bool  // the signature is right, whatever the time
	Reason  error // of package signing, or *signing.KeyError; nil when valid
	Causes  []Cause
}

// anyAge is a tolerance that leaves the time out.
const anyAge = time.Duration(math.MaxInt64)

// Judge verifies a request, and explains a refusal. The error says that the
// question is wrong: no such scheme, no secret.
func Judge(in Input) (Verdict, error) {
	s, ok := schemes[in.Scheme]
	if !ok {
		return Verdict{}, fmt.Errorf("unknown scheme; use one of %s", strings.Join(Schemes(), ", "))
	}
	if len(in.Secrets) == 0 {
		return Verdict{}, signing.ErrNoKey
	}
	if len(in.Secrets) > signing.MaxKeys {
		return Verdict{}, signing.ErrTooManyKeys
	}
	var v Verdict
	right := s.verify(in, anyAge)
	v.Matches, v.Reason = right == nil, right
	if v.Matches && in.Tolerance > 0 && s.ts != "" {
		v.Reason = s.verify(in, in.Tolerance)
	}
	v.Valid = v.Reason == nil
	switch {
	case v.Valid:
	case v.Matches:
		v.Causes = []Cause{skew(in, s)}
	default:
		v.Causes = explain(in, s, right)
	}
	return v, nil
}

// skew says by how much the time is off.
func skew(in Input, s scheme) Cause {
	return skewAt(time.Unix(seconds(s.stamp(in.Header)), 0), in.Now, in.Tolerance)
}

func skewAt(sent, now time.Time, tolerance time.Duration) Cause {
	off := now.Sub(sent).Truncate(time.Second)
	if off > 0 {
		return Cause{"clock_skew", fmt.Sprintf("the signature matches, but the timestamp is %s old (tolerance %s)", off, tolerance),
			"this is normal for a saved request; for a live one, synchronize the sender's and receiver's clocks"}
	}
	return Cause{"clock_skew", fmt.Sprintf("the signature matches, but the timestamp is %s ahead of this clock (tolerance %s)", -off, tolerance),
		"synchronize the sender's and receiver's clocks"}
}

func seconds(ts string) int64 {
	n, err := strconv.ParseInt(ts, 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// attempt is one way to read the request, and what had to be mended for it.
type attempt struct {
	what  *Cause // nil: as it is
	id    string
	ts    string
	body  []byte
	test  tester
	order int // of its axis
}

// tester gives the reading of the signatures that fits under one key; nil: none.
type tester func(sigs *signatures, id, ts string, body []byte) *signatures

// explain finds the causes of a signature that doesn't match.
func explain(in Input, s scheme, reason error) []Cause {
	plain := plainly(in, s, reason)
	if len(in.Body) > maxTried {
		return append(plain, Cause{"not_tried", fmt.Sprintf("the body exceeds %d bytes, so it was not checked for common mistakes", maxTried), ""})
	}
	if found := search(in, s); len(found) > 0 {
		return merge(plain, found)
	}
	plain = append(plain, batchCauses(in)...)
	if len(plain) > 0 {
		return plain
	}
	return []Cause{unknown(in)}
}

// The longest bodies that are tried with one change, and with two, in bytes:
// a second's work at most.
const (
	maxTried      = 4 << 20
	maxTriedTwice = 64 << 10
)

// unknown is the last word, when nothing that was tried helps.
func unknown(in Input) Cause {
	if len(in.Body) == 0 {
		return Cause{"body_empty", "the body is empty, and no signature matches an empty body", "capture the raw body before any middleware reads it"}
	}
	return Cause{"wrong_secret", "the secret probably belongs to another endpoint or has been rotated",
		"check the endpoint's signing secret, or create a new one with surehook endpoints rotate-secret; if the secret is correct, the body was modified"}
}

// search tries one change, then two.
func search(in Input, s scheme) []Cause {
	base := attempt{id: s.ident(in.Header), ts: s.stamp(in.Header), body: in.Body}
	axes := [][]attempt{keyAxis(in, s), bodyAxis(in), timeAxis(base.ts), idAxis(in, s, base.id)}
	sigs := s.signatures(in.Header)
	if c := tryAll(base, sigs, axes, false); c != nil {
		return c
	}
	if c := tryTimes(in, base, sigs, axes[0]); c != nil {
		return c
	}
	if len(in.Body) > maxTriedTwice {
		return nil
	}
	return tryAll(base, sigs, axes, true)
}

// tryAll goes through one axis at a time, or through two. The first element of
// each axis is the request as it is; of the keys, there may be several such.
func tryAll(base attempt, sigs *signatures, axes [][]attempt, two bool) []Cause {
	for i := range axes {
		for j := i; j < len(axes); j++ {
			if (j > i) != two {
				continue
			}
			for _, a := range axes[i] {
				for _, b := range axes[j] {
					if j == i {
						b = attempt{}
					}
					if c := try(base, sigs, axes[0], a, b); c != nil {
						return c
					}
					if j == i {
						break
					}
				}
			}
		}
	}
	return nil
}

// try applies two changes and tests the result under the keys.
func try(base attempt, sigs *signatures, keys []attempt, changes ...attempt) []Cause {
	at := base
	var causes []Cause
	for _, c := range changes {
		if c.what == nil && c.test == nil {
			continue
		}
		if c.what != nil {
			causes = append(causes, *c.what)
		}
		at = at.changed(c)
	}
	if at.test != nil {
		return hit(at.test, at, sigs, causes)
	}
	for _, k := range keys {
		if k.what == nil {
			if c := hit(k.test, at, sigs, causes); c != nil {
				return c
			}
		}
	}
	return nil
}

func (a attempt) changed(c attempt) attempt {
	switch c.order {
	case orderKey:
		a.test = c.test
	case orderBody:
		a.body = c.body
	case orderTime:
		a.ts = c.ts
	case orderID:
		a.id = c.id
	}
	return a
}

// The axes.
const (
	orderKey = iota
	orderBody
	orderTime
	orderID
)

func hit(test tester, at attempt, sigs *signatures, causes []Cause) []Cause {
	read := test(sigs, at.id, at.ts, at.body)
	if read != nil && read.how != nil {
		causes = append(causes, *read.how)
	}
	if read == nil || len(causes) == 0 { // one that matches as it is: what was wrong is said elsewhere
		return nil
	}
	return causes
}

// tryTimes looks for the time that was signed around the one that is stated.
func tryTimes(in Input, base attempt, sigs *signatures, keys []attempt) []Cause {
	stated, err := strconv.ParseInt(base.ts, 10, 64)
	if err != nil || in.Search <= 0 {
		return nil
	}
	most := int64(in.Search / time.Second)
	if budget := int64(256<<20) / int64(len(base.body)+256); most > budget { // bytes to be hashed
		most = budget
	}
	for d := int64(1); d <= most; d++ {
		for _, ts := range []int64{stated - d, stated + d} {
			at := base
			at.ts = strconv.FormatInt(ts, 10)
			for _, k := range keys {
				if k.what == nil && k.test(sigs, at.id, at.ts, at.body) != nil {
					return []Cause{{"wrong_timestamp", fmt.Sprintf("the signature matches timestamp %d, but the header has %d", ts, stated),
						"each attempt has its own timestamp and signature: take both from the same request"}}
				}
			}
		}
	}
	return nil
}

// plainly names what is wrong without trying: headers that are missing or
// misnamed, secrets that can't be read.
func plainly(in Input, s scheme, reason error) []Cause {
	var causes []Cause
	for _, name := range s.names() {
		values := in.Header.Values(name)
		switch {
		case len(values) == 0 || values[0] == "":
			c := Cause{"missing_header", "the header " + name + " is missing", "check whether a proxy removed it, and that --scheme matches the sender"}
			if other := lookalike(in.Header, name); other != "" {
				c.Text += "; found a similar header: " + other
				c.Advice = "check whether a proxy or framework renamed the header"
			}
			causes = append(causes, c)
		case len(values) > 1:
			causes = append(causes, Cause{"repeated_header", "the header " + name + " appears " + strconv.Itoa(len(values)) + " times; the first value was used", "reject such requests, because frameworks differ in which value they use"})
		}
	}
	switch {
	case errors.Is(reason, signing.ErrMalformedID):
		causes = append(causes, Cause{"id_with_dot", "the ID contains a dot, which is the separator in the signed content", "use an ID without dots"})
	case errors.Is(reason, signing.ErrMalformedTimestamp):
		causes = append(causes, badTimestamp(s.stamp(in.Header)))
	case errors.Is(reason, signing.ErrNoKnownVersion):
		causes = append(causes, Cause{"no_known_version", "the header has no signature of the version that this secret verifies", "a whsec_ secret verifies v1, a whpk_ key v1a; purple-wolf and GitHub begin with sha256="})
	}
	var bad *signing.KeyError
	if errors.As(reason, &bad) {
		causes = append(causes, Cause{"secret_invalid", "invalid signing secret: " + bad.Reason.Error() + ": " + bad.Detail, "copy the complete secret again"})
	}
	return causes
}

func badTimestamp(ts string) Cause {
	c := Cause{"bad_timestamp", "the timestamp is not a number of Unix seconds", "it must be sent and signed as decimal digits"}
	if _, err := time.Parse(time.RFC3339, ts); err == nil {
		c.Text += ": it is a date"
	}
	return c
}

// lookalike finds a header that may be the missing one under another name.
func lookalike(h http.Header, name string) string {
	bare := func(s string) string {
		s = strings.NewReplacer("-", "", "_", "").Replace(strings.ToLower(s))
		return strings.TrimPrefix(strings.TrimPrefix(s, "http"), "x")
	}
	want := bare(name)
	for other := range h {
		got := bare(other)
		if got == want || strings.Replace(got, "svix", "webhook", 1) == want {
			return other
		}
	}
	return ""
}

// merge puts what was seen before what was found, each code once. A secret
// that can't be read is explained by how it can be mended.
func merge(plain, found []Cause) []Cause {
	var out []Cause
	seen := map[string]bool{}
	for _, c := range append(plain, found...) {
		if c.Code == "secret_invalid" || c.Code == "no_known_version" || seen[c.Code] {
			continue
		}
		seen[c.Code] = true
		out = append(out, c)
	}
	return out
}

// timeAxis has the slips with a timestamp's unit and text.
func timeAxis(ts string) []attempt {
	axis := []attempt{{order: orderTime}}
	add := func(code, text, other string) {
		if other != ts {
			axis = append(axis, attempt{order: orderTime, ts: other, what: &Cause{code, text, "use the header value exactly as received"}})
		}
	}
	add("timestamp_space", "the timestamp has surrounding whitespace", strings.TrimSpace(ts))
	if n, err := strconv.ParseInt(ts, 10, 64); err == nil {
		if n > 1e11 {
			add("timestamp_milliseconds", "the timestamp is in milliseconds, but was signed in seconds", strconv.FormatInt(n/1000, 10))
		} else {
			add("timestamp_seconds", "the timestamp is in seconds, but was signed in milliseconds", strconv.FormatInt(n*1000, 10))
		}
		add("timestamp_zeros", "the timestamp has leading zeros or a sign", strconv.FormatInt(n, 10))
	}
	if t, err := time.Parse(time.RFC3339, ts); err == nil {
		add("timestamp_date", "the timestamp was turned into a date", strconv.FormatInt(t.Unix(), 10))
	}
	return axis
}

// idAxis has the other ids that a request may hold.
func idAxis(in Input, s scheme, id string) []attempt {
	axis := []attempt{{order: orderID}}
	if s.id == "" {
		return axis
	}
	add := func(text, other string) {
		if other != "" && other != id {
			axis = append(axis, attempt{order: orderID, id: other, what: &Cause{"wrong_id", text, "use the value of " + s.id + " exactly as received"}})
		}
	}
	add("the ID has surrounding whitespace", strings.TrimSpace(id))
	add("the id's case was changed", strings.ToLower(id))
	add("the id is quoted", strings.Trim(id, `"'`))
	for _, name := range []string{"id", "event_id", "eventId", "delivery_id"} {
		add("the signature matches a different ID, from the body field "+name, text(in.Body, name))
	}
	for name, values := range in.Header {
		if low := strings.ToLower(name); len(values) > 0 && strings.HasSuffix(low, "id") && !strings.EqualFold(name, s.id) {
			add("the signature matches a different ID, from the header "+name, values[0])
		}
	}
	if upper := strings.ToUpper(id); strings.Contains(id, "_") {
		i := strings.Index(id, "_")
		add("the id's case was changed", id[:i]+upper[i:])
	}
	return axis
}

var crlf, lf = []byte("\r\n"), []byte("\n")

// lineEnds and the like are the bodies that aren't JSON's business.
func lineEnds(body []byte, add func(code, text, advice string, other []byte)) {
	const editors = "save the body byte for byte: editors and shells add a line break at the end (printf %s, curl --data-binary @file)"
	trimmed := bytes.TrimRight(body, "\r\n")
	add("trailing_newline", "a trailing newline was added to the body after signing", editors, bytes.TrimSuffix(bytes.TrimSuffix(body, lf), []byte("\r")))
	add("trailing_newline", "trailing newlines were added to the body after signing", editors, trimmed)
	add("newline_missing", "the body's trailing newline was removed", "use the raw body exactly as received", append(bytes.Clone(trimmed), '\n'))
	add("newline_missing", "the body's trailing CRLF was removed", "use the raw body exactly as received", append(bytes.Clone(trimmed), crlf...))
	add("body_space", "whitespace was added around the body after signing", "use the raw body exactly as received", bytes.TrimSpace(body))
	add("line_ends", "the body's line endings were changed from LF to CRLF", "copy it as binary", bytes.ReplaceAll(body, crlf, lf))
	add("line_ends", "the body's line endings were changed from CRLF to LF", "copy it as binary", bytes.ReplaceAll(bytes.ReplaceAll(body, crlf, lf), lf, crlf))
	bom := []byte("\ufeff")
	add("byte_order_mark", "a byte order mark was added to the body", "save it without one", bytes.TrimPrefix(body, bom))
}
