// Package auth authenticates requests to receivers with OAuth 2.0, basic
// authentication, client certificates and AWS signatures. Secrets,
// tokens and signatures are removed from the results that it returns.
package auth

import (
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/secret/credential"
)

const authorization = "Authorization"

// Client sends requests through the SSRF guard.
type Client interface {
	ParseURL(raw string) (*egress.Target, error)
	Do(ctx context.Context, r *egress.Request) egress.Result
}

// Sender sends requests with one endpoint's credentials. It is safe for concurrent use.
type Sender struct {
	// These are set before the first request.
	SuccessStatuses []int // statuses that are no refusal of the token
	Test            bool  // the request must not fail because of a cached token

	client      Client
	credentials surehook.Credentials
	tokens      *TokenCache
	userAgent   string
	basic       string // header value
	tls         *egress.TLSCredentials
	redactor    credential.Redactor

	// A destination has one of these.
	awsKeys      *token
	fetchAWSKeys fetchFunc
}

// NewSender takes decrypted credentials. tokens is their cache from Tokens.For.
func NewSender(client Client, c surehook.Credentials, tokens *TokenCache, userAgent string) (s *Sender, err error) {
	s = &Sender{client: client, credentials: c, tokens: tokens, userAgent: userAgent}
	secrets := credential.Secrets(c)
	if b := c.BasicAuth; b != nil {
		encoded := base64.StdEncoding.EncodeToString([]byte(b.Username + ":" + b.Password))
		s.basic, secrets = "Basic "+encoded, append(secrets, encoded)
	}
	s.redactor = credential.NewRedactor("", nil, secrets...)
	if c.TLS != nil {
		s.tls, err = egress.NewTLSCredentials(*c.TLS)
	}
	return s, err
}

// Do fills in the Authorization header of req, and sends it. signedAt is the time of an AWS signature.
func (s *Sender) Do(ctx context.Context, req *egress.Request, signedAt time.Time) (res egress.Result) {
	req.TLS = s.tls
	if s.basic != "" {
		fill(req, authorization, s.basic)
	}
	start := time.Now()
	switch {
	case s.credentials.Destination != nil:
		res = s.doSigned(ctx, req, signedAt)
		res.Phases.Total = time.Since(start)
	case s.tokens != nil:
		res = s.doWithToken(ctx, req)
		res.Phases.Total = time.Since(start)
	default:
		res = s.client.Do(ctx, req)
	}
	redact(&res, s.redactor)
	return res
}

// doWithToken resends the request once if the receiver rejects the token. All steps
// share the request's timeout.
func (s *Sender) doWithToken(ctx context.Context, req *egress.Request) egress.Result {
	ctx, cancel := context.WithTimeout(ctx, req.Timeout)
	defer cancel()
	var used credential.Redactor
	for resent := false; ; resent = true {
		fetched := false
		t, err := s.tokens.get(ctx, func(ctx context.Context) (*token, error) {
			t, err := s.fetchToken(ctx)
			fetched = err == nil
			return t, err
		})
		if err != nil {
			return egress.Result{Code: surehook.TokenFailed, Err: "cannot get an OAuth 2.0 token: " + err.Error(),
				Cancelled: errors.Is(ctx.Err(), context.Canceled), Suspect: suspectOf(err)}
		}
		fill(req, authorization, t.header)
		used = append(used, t.redactor...)
		res := s.client.Do(ctx, req)
		if res.Code == surehook.OK {
			t.accepted.Store(true)
		}
		if resent || !s.handleRefusal(t, res.Status, fetched) {
			redact(&res, used)
			return res
		}
	}
}

// handleRefusal discards a token that the receiver refused, and reports whether to
// resend the request. A 403 often has another cause, so it leaves that to the next attempt.
func (s *Sender) handleRefusal(t *token, status int, fetched bool) (resend bool) {
	switch {
	case status != http.StatusUnauthorized && status != http.StatusForbidden:
		return false
	case slices.Contains(s.SuccessStatuses, status):
		return false
	case s.Test && !fetched:
		s.tokens.discard(t)
		return true
	}
	return s.tokens.reject(t) && status == http.StatusUnauthorized
}

func fill(req *egress.Request, name, value string) {
	for i := range req.Header {
		if req.Header[i].Name == name {
			req.Header[i].Value = value
		}
	}
}

func redact(res *egress.Result, r credential.Redactor) {
	res.Body, res.Header = []byte(r.Redact(string(res.Body))), r.Redact(res.Header)
	if res.Code == surehook.Redirect { // the message has the location, which may be shortened
		message, rest, shortened := strings.Cut(res.Err, "…")
		if res.Err = r.Redact(message); shortened {
			res.Err += "…" + rest
		}
	}
}

// TLS returns the endpoint's TLS settings, or nil if it has none.
func (s *Sender) TLS() *egress.TLSCredentials { return s.tls }
