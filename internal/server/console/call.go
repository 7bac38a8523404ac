package console

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/rawjson"
)

// problem is the API's refusal.
type problem struct {
	Status    int                   `json:"status"`
	Code      surehook.ErrorCode    `json:"code"`
	Detail    string                `json:"detail"`
	Fields    []surehook.FieldError `json:"errors"`
	RequestID string                `json:"request_id"`
}

func (p *problem) Error() string { return p.Detail }

// words are what a form says above its fields: those say themselves what is wrong.
func (p *problem) words() string {
	if len(p.Fields) > 0 {
		return "Correct the errors below and try again."
	}
	return p.Detail
}

// ofSchemas are the beginnings of what the API's schemas say, and the same for who fills
// in a form. A number may follow, in place of %s.
var ofSchemas = []struct{ says, means string }{
	{"expected number >= ", "must be at least %s"},
	{"expected number <= ", "must be at most %s"},
	{"expected length <= ", "must be at most %s characters"},
	{"expected length >= ", "is required"},
	{"expected array length <= ", "must have at most %s items"},
	{"expected array length >= ", "must have at least one item"},
	{"expected value to be one of ", "must be one of %s"},
	{"must be 100 to 60000", "must be 0.1 to 60"}, // of a timeout, which forms have in seconds
	{"expected integer", "must be a whole number"},
	{"expected number", "must be a number"},
	{"expected ", "is invalid"},
}

// ofOperators takes out of refusals what only who runs the server can set.
var ofOperators = strings.NewReplacer("; see --allow-networks", "", " (--allow-networks)", "")

// plain puts what a schema refused into words.
func (p *problem) plain() {
	for i, f := range p.Fields {
		for _, x := range ofSchemas {
			rest, ok := strings.CutPrefix(f.Message, x.says)
			if !ok {
				continue
			}
			if ms, err := strconv.Atoi(rest); err == nil && f.Path == "limits.timeout_ms" {
				rest = strconv.FormatFloat(float64(ms)/1000, 'f', -1, 64) // the form has seconds
			}
			p.Fields[i].Message = strings.Replace(x.means, "%s", rest, 1)
			p.Detail = strings.Replace(p.Detail, f.Message, p.Fields[i].Message, 1)
			break
		}
	}
}

// recorder takes an answer within the process.
type recorder struct {
	head   http.Header
	status int
	body   bytes.Buffer
}

func (r *recorder) Header() http.Header         { return r.head }
func (r *recorder) Write(b []byte) (int, error) { return r.body.Write(b) }
func (r *recorder) WriteHeader(status int)      { r.status = status }

// ask sends the API a request of this visit's, and reads the answer into out.
func (v *visit) ask(method, path string, body, out any, header ...string) error {
	var raw []byte
	if body != nil {
		var err error
		if raw, err = json.Marshal(body); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(v.r.Context(), method, path, bytes.NewReader(raw)) //nolint:gosec // within the process: nothing is sent
	if err != nil {
		return surehook.Errorf(surehook.NotFound, "This page does not exist. Check the URL.")
	}
	req.Host, req.TLS = v.r.Host, v.r.TLS // links that the API makes lead to where this page is
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i+1 < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	rec := &recorder{head: make(http.Header), status: http.StatusOK}
	v.api.ServeHTTP(rec, req)
	if err := v.refusal(rec); err != nil {
		return err
	}
	v.again = v.again || rec.head.Get("Idempotency-Replayed") != ""
	if out == nil {
		return nil
	}
	return rawjson.Unmarshal(rec.body.Bytes(), out)
}

// refusal returns the error in an API response, or nil if it succeeded.
func (v *visit) refusal(rec *recorder) error {
	if rec.status < 300 {
		return nil
	}
	if after := rec.head.Get("Retry-After"); after != "" {
		v.w.Header().Set("Retry-After", after)
	}
	p := &problem{}
	if err := json.Unmarshal(rec.body.Bytes(), p); err != nil || p.Code == "" {
		return fmt.Errorf("the API returned status %d", rec.status)
	}
	p.Status = rec.status
	p.plain()
	if v.portal() {
		p.Detail = ofOperators.Replace(p.Detail)
		for i, f := range p.Fields {
			p.Fields[i].Message = ofOperators.Replace(f.Message)
		}
	}
	return p
}

// get reads one thing.
func get[T any](v *visit, path string, q url.Values) (T, error) {
	var out T
	if len(q) > 0 {
		path += "?" + q.Encode()
	}
	return out, v.ask(http.MethodGet, path, nil, &out)
}

// list is a page of a listing.
type list[T any] struct {
	Items []T    `json:"items"`
	Next  string `json:"next"`
}

// rows is how many rows a page shows.
const rows = "50"

// only keeps those parameters of a request that have a value.
func only(from url.Values, names ...string) url.Values {
	q := url.Values{}
	for _, n := range names {
		if x := from.Get(n); x != "" {
			q.Set(n, x)
		}
	}
	return q
}

// seg is an id as a part of a path.
func seg[T ~string](id T) string { return url.PathEscape(string(id)) }
