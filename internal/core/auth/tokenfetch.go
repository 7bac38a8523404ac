package auth

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/credential"
	"github.com/surehook/surehook/internal/core/egress"
)

const defaultLifetime = time.Hour // of a token without expires_in

// refusal is an error response of the token server.
type refusal struct {
	status int
	code   string
	detail string // redacted
}

func (r *refusal) Error() string {
	message := fmt.Sprintf("the token server responded with %d", r.status)
	if r.detail != "" {
		message += fmt.Sprintf(" %.200q", r.detail)
	}
	return message
}

// maybeWrongStyle reports whether err could mean that the server expects the client
// secret in another place. The library's own detection repeats the request after
// any error, even a timeout, and reports only the second error.
func maybeWrongStyle(err error) bool {
	r, ok := errors.AsType[*refusal](err)
	return ok && r.status <= http.StatusInternalServerError && r.status != http.StatusTooManyRequests && r.code != "invalid_scope"
}

// fetchToken tries both client authentication styles and remembers which one works.
func (s *Sender) fetchToken(ctx context.Context) (*token, error) {
	inBody := s.tokens.secretInBody.Load()
	t, first := s.requestToken(ctx, inBody)
	if !maybeWrongStyle(first) {
		return t, first
	}
	t, second := s.requestToken(ctx, !inBody)
	switch {
	case second == nil:
		s.tokens.secretInBody.Store(!inBody)
		return t, nil
	case first.Error() == second.Error():
		return nil, first
	}
	return nil, fmt.Errorf("%w; with the other client authentication style, %w", first, second)
}

func (s *Sender) requestToken(ctx context.Context, secretInBody bool) (*token, error) {
	o := s.credentials.OAuth2
	config := clientcredentials.Config{TokenURL: o.TokenURL, ClientID: o.ClientID, ClientSecret: o.ClientSecret, Scopes: o.Scopes,
		AuthStyle: oauth2.AuthStyleInHeader}
	if secretInBody {
		config.AuthStyle = oauth2.AuthStyleInParams
	}
	if o.Audience != "" {
		config.EndpointParams = url.Values{"audience": {o.Audience}}
	}
	transport := &tokenTransport{sender: s}
	t, err := config.Token(context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Transport: transport}))
	// The library's messages contain the URL and the response body, so none is passed on.
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return nil, failed.Err
	}
	if r, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		redactor := credential.NewRedactor(o.TokenURL, map[string]string{authorization: transport.authorization}, o.ClientSecret)
		detail := strings.TrimSuffix(r.ErrorCode+": "+r.ErrorDescription, ": ")
		return nil, &refusal{status: r.Response.StatusCode, code: r.ErrorCode, detail: redactor.Redact(detail)}
	}
	if err != nil || !egress.ValidHeader(authorization, t.AccessToken) {
		return nil, errors.New("the token server's response is malformed or has no valid access_token")
	}
	lifetime := defaultLifetime
	if !t.Expiry.IsZero() {
		lifetime = max(time.Until(t.Expiry), time.Second)
	}
	return &token{header: "Bearer " + t.AccessToken, lifetime: lifetime, redactor: credential.NewRedactor("", nil, t.AccessToken)}, nil
}

// tokenTransport sends one token request through the guarded client.
type tokenTransport struct {
	sender        *Sender
	authorization string // as sent
}

func (t *tokenTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	s := t.sender
	body, err := io.ReadAll(r.Body)
	if err = errors.Join(err, r.Body.Close()); err != nil {
		return nil, err
	}
	target, err := s.client.ParseURL(s.credentials.OAuth2.TokenURL)
	if err != nil {
		return nil, err
	}
	req := &egress.Request{Target: target, Body: body, Answer: true, LargeResponse: true, TLS: s.tls.WithDefaultRoots(),
		Header: []egress.Field{{Name: "Content-Type", Value: r.Header.Get("Content-Type")}, {Name: "Accept", Value: "application/json"},
			{Name: "User-Agent", Value: s.userAgent}}}
	if deadline, ok := r.Context().Deadline(); ok {
		req.Timeout = time.Until(deadline)
	}
	if t.authorization = r.Header.Get(authorization); t.authorization != "" {
		req.Header = append(req.Header, egress.Field{Name: authorization, Value: t.authorization})
	}
	res := s.client.Do(r.Context(), req)
	switch {
	case res.Code == surehook.Redirect:
		return nil, fmt.Errorf("the token server responded with %d; redirects are not followed", res.Status)
	case res.Code != surehook.OK && res.Status < http.StatusBadRequest:
		return nil, errors.New(strings.ReplaceAll(res.Err, "the receiver", "the token server"))
	case res.Code == surehook.OK && res.Truncated:
		return nil, fmt.Errorf("the token server's response is incomplete or larger than %d bytes", egress.MaxLargeResponse)
	case json.Valid(res.Body):
		res.ContentType = "application/json" // the library would parse text/plain as a form
	}
	return &http.Response{StatusCode: res.Status, Header: http.Header{"Content-Type": {res.ContentType}},
		Body: io.NopCloser(bytes.NewReader(res.Body)), Request: r}, nil
}
