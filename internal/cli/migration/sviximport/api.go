package sviximport

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cenkalti/backoff/v5"
)

const (
	maxResponse   = 64 << 20
	maxFailures   = 7                // network errors and 5xx responses per request
	maxRetryTime  = 10 * time.Minute // per request, which bounds retries after 429
	maxRetryAfter = 5 * time.Minute
)

// ErrUnreachable is wrapped by errors for requests that got no complete response.
var ErrUnreachable = errors.New("is unreachable")

// Server is one side of an import.
type Server struct {
	name      string
	base      string
	token     string
	http      *http.Client
	firstWait time.Duration
}

// NewServer validates a server's address and token. Errors refer to it by name.
func NewServer(name, address, token string) (*Server, error) {
	u, err := url.Parse(address)
	switch {
	case err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https":
		return nil, fmt.Errorf("the %s URL must start with http:// or https:// and a host", name)
	case u.User != nil || strings.ContainsAny(address, "?#"):
		return nil, fmt.Errorf("the %s URL must not contain credentials, a query or a fragment", name)
	case token == "" || strings.ContainsFunc(token, func(r rune) bool { return r < ' ' || r > '~' }):
		return nil, fmt.Errorf("the %s token is empty or contains an invisible or non-ASCII character; copy it again", name)
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: workers}
	noRedirects := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &Server{name: name, base: strings.TrimSuffix(strings.TrimRight(u.String(), "/"), "/api/v1"), token: token, firstWait: 250 * time.Millisecond,
		http: &http.Client{Transport: transport, Timeout: time.Minute, CheckRedirect: noRedirects}}, nil
}

// StatusError is a response other than 2xx.
type StatusError struct {
	Status int
	text   string
	field  string // the first body field that a 422 names
}

func (e *StatusError) Error() string { return e.text }

func hasStatus(err error, statuses ...int) bool {
	e, ok := errors.AsType[*StatusError](err)
	return ok && slices.Contains(statuses, e.Status)
}

func rejectsField(err error, field string) bool {
	e, ok := errors.AsType[*StatusError](err)
	return ok && e.field == field
}

// optional ignores the errors of a route that not every server offers.
func optional(err error) error {
	if hasStatus(err, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented) {
		return nil
	}
	return err
}

func (s *Server) get(ctx context.Context, path string, out any) error {
	return s.call(ctx, http.MethodGet, path, nil, out)
}

// find is like get, but a 404 is not an error.
func (s *Server) find(ctx context.Context, path string, out any) (bool, error) {
	err := s.get(ctx, path, out)
	if hasStatus(err, http.StatusNotFound) {
		return false, nil
	}
	return err == nil, err
}

// call sends a request with retries. Writes carry their IDs, so they are safe to retry too.
func (s *Server) call(ctx context.Context, method, path string, in, out any) error {
	var body bytes.Buffer
	if in != nil {
		encoder := json.NewEncoder(&body)
		encoder.SetEscapeHTML(false) // receivers get these bytes
		if err := encoder.Encode(in); err != nil {
			return err
		}
	}
	failures := 0
	waits := &backoff.ExponentialBackOff{InitialInterval: s.firstWait, RandomizationFactor: 0.2, Multiplier: 2, MaxInterval: 30 * time.Second}
	data, err := backoff.Retry(ctx, func() ([]byte, error) {
		data, err := s.send(ctx, method, path, body.Bytes())
		if err == nil || hasStatus(err, http.StatusTooManyRequests) {
			return data, err
		}
		if failures++; failures == maxFailures || !Temporary(err) {
			err = backoff.Permanent(err)
		}
		return nil, err
	}, backoff.WithBackOff(waits), backoff.WithMaxElapsedTime(maxRetryTime))
	if err == nil && out != nil && json.Unmarshal(data, out) != nil {
		return s.malformed(path)
	}
	return err
}

// Temporary reports whether a request that failed with err may succeed later.
func Temporary(err error) bool {
	if e, ok := errors.AsType[*StatusError](err); ok {
		return e.Status >= 500 && e.Status != http.StatusNotImplemented || e.Status == http.StatusTooManyRequests || e.Status == http.StatusRequestTimeout
	}
	return errors.Is(err, ErrUnreachable)
}

func (s *Server) malformed(path string) error {
	return fmt.Errorf("the %s's response for %s is not in the format of the Svix API; check its URL", s.name, path)
}

func (s *Server) send(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, s.base+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header = http.Header{"Authorization": {"Bearer " + s.token}, "Content-Type": {"application/json"}, "User-Agent": {"surehook-import"}}
	resp, err := s.http.Do(req)
	if err != nil {
		return nil, fmt.Errorf("the %s %w: %w", s.name, ErrUnreachable, errors.Unwrap(err))
	}
	defer func() { _ = resp.Body.Close() }()
	data, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("the %s %w: %w", s.name, ErrUnreachable, err)
	case len(data) > maxResponse:
		return nil, fmt.Errorf("the %s's response for %s exceeds %d MiB", s.name, path, maxResponse>>20)
	case resp.StatusCode/100 == 2:
		return data, nil
	}
	failure := s.statusError(req, resp.StatusCode, data)
	if wait := retryAfter(resp.Header.Get("Retry-After")); wait > 0 {
		return nil, fmt.Errorf("%w (%w)", failure, &backoff.RetryAfterError{Duration: wait})
	}
	return nil, failure
}

func retryAfter(value string) time.Duration {
	if date, err := http.ParseTime(value); err == nil {
		return min(time.Until(date), maxRetryAfter)
	}
	seconds, _ := strconv.ParseInt(value, 10, 32) // 0 selects the usual backoff
	return min(time.Duration(seconds)*time.Second, maxRetryAfter)
}

// statusError quotes the response only for writes. Those go to Surehook, whose errors contain no secrets.
func (s *Server) statusError(req *http.Request, status int, body []byte) *StatusError {
	e := &StatusError{Status: status, text: fmt.Sprintf("the %s responded with %d %s", s.name, status, http.StatusText(status))}
	var plain struct{ Detail string }
	var invalid struct {
		Detail []struct {
			Loc []string
			Msg string
		}
	}
	switch {
	case status/100 == 3:
		e.text += "; redirects are not followed, so use its final URL"
	case req.Method == http.MethodGet:
		e.text += " for " + req.URL.Path
	case json.Unmarshal(body, &plain) == nil:
		e.text += ": " + plain.Detail
	case json.Unmarshal(body, &invalid) == nil && len(invalid.Detail) > 0:
		first := invalid.Detail[0]
		if len(first.Loc) > 1 {
			first.Loc, e.field = first.Loc[1:], first.Loc[1]
		}
		e.text = fmt.Sprintf("the %s rejects its %s: %s", s.name, strings.Join(first.Loc, "."), first.Msg)
	}
	return e
}

// list reads every page. filters are encoded query parameters.
func list[T any](ctx context.Context, s *Server, path string, filters ...string) ([]T, error) {
	first := path + "?" + strings.Join(append(filters, "limit=250"), "&")
	seen := map[string]bool{"": true}
	var all []T
	for next := first; ; {
		var page struct {
			Data     []T
			Iterator string
			Done     *bool
		}
		if err := s.get(ctx, next, &page); err != nil {
			return nil, err
		}
		switch all = append(all, page.Data...); {
		case page.Done == nil:
			return nil, s.malformed(path)
		case *page.Done:
			return all, nil
		case seen[page.Iterator]:
			return nil, fmt.Errorf("the %s's list %s does not advance to the next page", s.name, path)
		}
		seen[page.Iterator], next = true, first+"&iterator="+url.QueryEscape(page.Iterator)
	}
}
