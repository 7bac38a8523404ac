package forward

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/oklog/ulid/v2"
	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/profile"
	"github.com/surehook/surehook/signing"
)

// maxResponseBytes is enough of a response body for an error message, but not for a page.
const maxResponseBytes = 512

// gzipMagic starts every gzip stream, and no text.
const gzipMagic = "\x1f\x8b"

// Secret derives a signing secret from an API key. It is the same for every run with
// that key, is known to no endpoint, and cannot be turned back into the key.
func Secret(apiKey string) string {
	mac := hmac.New(sha256.New, []byte(apiKey))
	mac.Write([]byte("surehook forward signing secret"))
	return "whsec_" + base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// Response is the result of posting one event.
type Response struct {
	Event    client.Pulled
	Time     time.Time // when the request started
	Duration time.Duration
	Status   int    // 0 if Err is set
	Location string // the Location header
	Body     []byte // the start of the response body
	Err      error  // why there was no response

	unsent bool // no connection could be made, so the application got nothing
}

// sender builds and posts the requests of one endpoint.
type sender struct {
	http     *http.Client
	url      string
	endpoint *surehook.Endpoint
	profile  profiles.Profile
	builder  *wire.Builder
	keys     *wire.Keys
	timeout  time.Duration
}

func newSender(opt Options, e *surehook.Endpoint, serverVersion string) (*sender, error) {
	s := &sender{http: opt.HTTP, url: opt.URL, endpoint: e, profile: profiles.Of(e)}
	s.timeout = cmp.Or(opt.Timeout, s.profile.Timeout)
	s.builder = wire.NewBuilder(e, &s.profile, s.profile.Agent(serverVersion))
	var err error
	if !s.profile.TextSecret() && s.profile.Name != profile.Svix.Name { // only Svix allows other lengths
		if _, err = signing.ParseSecret(opt.Secret); err != nil {
			return nil, err
		}
	}
	if s.profile.SendsSecret() && !accept.ValidHeaderValue(opt.Secret) {
		return nil, errors.New("the profile sends the secret in a header, so it cannot have control characters or surrounding whitespace")
	}
	if s.keys, err = wire.ParseKeys(&s.profile, opt.Secret); err != nil {
		return nil, err
	}
	s.keys.Secondary = e.Credentials.SecondarySignature
	return s, nil
}

// withoutUser returns a URL as a receiver knows it.
func withoutUser(rawURL string) string {
	u, err := url.Parse(rawURL)
	if err != nil {
		return rawURL
	}
	u.User = nil
	u.Fragment = ""
	return u.String()
}

// build returns the headers that the server would send with the event, in the same spelling, and the body.
func (s *sender) build(event client.Pulled, now time.Time) (http.Header, []byte) {
	body := []byte(event.Body)
	if event.BodyIsText {
		body = []byte(gjson.ParseBytes(body).Str)
	}
	r := wire.Request{ID: event.ID, Type: event.Type, Tenant: cmp.Or(event.TenantID, s.endpoint.Tenant), OccurredAt: event.OccurredAt, Sequence: event.Sequence,
		Number: event.Attempt, Time: now, Body: wire.StampBody(&s.profile, body, now), ContentType: event.ContentType, EventHeaders: event.Headers}
	if s.profile.PerAttempt {
		r.AttemptID = gjson.GetBytes(event.Body, "delivery_id").Str
	} else {
		r.AttemptID = wire.AttemptUUID(ulid.Make().String())
	}
	fields, _ := s.builder.Build(&r, s.keys)
	// Package http knows this header only in this spelling, and adds its own if the key is absent.
	const userAgent = "User-Agent"
	header := http.Header{userAgent: nil}
	for _, field := range fields {
		if strings.EqualFold(field.Name, userAgent) {
			field.Name = userAgent
		}
		header[field.Name] = []string{field.Value}
	}
	return header, r.Body
}

// post signs an event now and sends it once.
func (s *sender) post(ctx context.Context, event client.Pulled) Response {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	var connecting atomic.Bool // which includes the TLS handshake
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { connecting.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { connecting.Store(false) },
	})
	response := Response{Event: event, Time: time.Now()}
	err := s.exchange(ctx, &response)
	response.Duration = time.Since(response.Time)
	response.unsent = err != nil && (connecting.Load() || isTLSAlert(err))
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		err = wrapped.Err // the URL can contain credentials
	}
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("no response within %s", s.timeout)
	}
	response.Err = err
	return response
}

func (s *sender) exchange(ctx context.Context, response *Response) error {
	header, body := s.build(response.Event, response.Time)
	req, err := http.NewRequestWithContext(ctx, cmp.Or(s.endpoint.Method, http.MethodPost), s.url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header = header
	res, err := s.http.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = res.Body.Close() }() // a failed close loses no data after a read
	response.Status = res.StatusCode
	response.Location = res.Header.Get("Location")
	response.Body = startOfBody(res)
	return nil
}

// startOfBody returns as much of a response's start as can be read: the status alone
// decides the result. Some frameworks use gzip even if the request does not offer it.
func startOfBody(res *http.Response) []byte {
	buffered := bufio.NewReader(res.Body)
	var body io.Reader = buffered
	if start, _ := buffered.Peek(len(gzipMagic)); string(start) == gzipMagic {
		plain, err := gzip.NewReader(buffered)
		if err != nil {
			return nil
		}
		body = plain
	}
	start, _ := io.ReadAll(io.LimitReader(body, maxResponseBytes))
	return start
}

// isTLSAlert reports whether the application refused the handshake. With TLS 1.3, a client
// learns that only after it has begun to send.
func isTLSAlert(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "remote error"
}
