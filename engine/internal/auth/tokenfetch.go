package auth

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/secret/credential"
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

// clientStyle is how a token request carries the client's ID and secret.
type clientStyle int32

const (
	encodedBasic clientStyle = iota // percent-encoded, as RFC 6749 says
	inForm
	plainBasic // for servers that do not decode
)

// clientStyles lists the styles to try, starting with the one that worked last.
func (s *Sender) clientStyles() []clientStyle {
	o := s.credentials.OAuth2
	styles := []clientStyle{encodedBasic, inForm}
	if both := o.ClientID + o.ClientSecret; url.QueryEscape(both) != both {
		styles = append(styles, plainBasic)
	}
	last := clientStyle(s.tokens.style.Load())
	others := slices.DeleteFunc(styles, func(style clientStyle) bool { return style == last })
	return append([]clientStyle{last}, others...)
}

// fetchToken tries the client authentication styles and remembers which one works.
func (s *Sender) fetchToken(ctx context.Context) (*token, error) {
	var failures error
	for _, style := range s.clientStyles() {
		t, err := s.requestToken(ctx, style)
		switch {
		case err == nil:
			s.tokens.style.Store(int32(style))
			return t, nil
		case failures == nil:
			failures = err
		case !strings.Contains(failures.Error(), err.Error()):
			failures = fmt.Errorf("%w; with another client authentication style, %w", failures, err)
		}
		if !maybeWrongStyle(err) {
			break
		}
	}
	return nil, failures
}

func (s *Sender) requestToken(ctx context.Context, style clientStyle) (*token, error) {
	o := s.credentials.OAuth2
	config := clientcredentials.Config{TokenURL: o.TokenURL, ClientID: o.ClientID, ClientSecret: o.ClientSecret, Scopes: o.Scopes,
		AuthStyle: oauth2.AuthStyleInHeader, EndpointParams: url.Values{}}
	if style == inForm {
		config.AuthStyle = oauth2.AuthStyleInParams
	}
	if o.Audience != "" {
		config.EndpointParams.Set("audience", o.Audience)
	}
	if o.Resource != "" {
		config.EndpointParams.Set("resource", o.Resource)
	}
	transport := &tokenTransport{sender: s}
	if style == plainBasic {
		transport.authorization = "Basic " + base64.StdEncoding.EncodeToString([]byte(o.ClientID+":"+o.ClientSecret))
	}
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
	authorization string // as sent; if set in advance, it replaces the library's
}

func (t *tokenTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	s := t.sender
	body, err := readBody(r)
	if err != nil {
		return nil, err
	}
	target, err := s.client.ParseURL(s.credentials.OAuth2.TokenURL)
	if err != nil {
		return nil, err
	}
	req := &egress.Request{Target: target, Body: body, Answer: true, LargeResponse: true, TLS: s.tls.WithDefaultRoots(), ConnectTimeout: connectTimeout(r.Context()),
		Header: []egress.Field{{Name: "Content-Type", Value: r.Header.Get("Content-Type")}, {Name: "Accept", Value: "application/json"},
			{Name: "User-Agent", Value: s.userAgent}}}
	if deadline, ok := r.Context().Deadline(); ok {
		req.Timeout = time.Until(deadline)
	}
	if t.authorization = cmp.Or(t.authorization, r.Header.Get(authorization)); t.authorization != "" {
		req.Header = append(req.Header, egress.Field{Name: authorization, Value: t.authorization})
	}
	res := s.client.Do(r.Context(), req)
	switch {
	case res.Code == surehook.Redirect:
		return nil, fmt.Errorf("the token server responded with %d; redirects are not followed", res.Status)
	case res.Code != surehook.OK && res.Status < http.StatusBadRequest:
		return nil, &requestError{strings.ReplaceAll(res.Err, "the receiver", "the token server"), res.Suspect}
	case res.Code == surehook.OK && res.Truncated:
		return nil, fmt.Errorf("the token server's response is incomplete or larger than %d bytes", egress.MaxLargeResponse)
	case json.Valid(res.Body):
		res.ContentType = "application/json" // the library would parse text/plain as a form
		res.Body = wholeLifetime(res.Body)
	}
	return &http.Response{StatusCode: res.Status, Header: http.Header{"Content-Type": {res.ContentType}},
		Body: io.NopCloser(bytes.NewReader(res.Body)), Request: r}, nil
}

// wholeLifetime rounds down the expires_in of a JSON response, because the library
// refuses a number with a fraction or an exponent.
func wholeLifetime(body []byte) []byte {
	var fields map[string]json.RawMessage
	if json.Unmarshal(body, &fields) != nil {
		return body
	}
	var lifetime json.Number // also accepts a number in quotes
	if json.Unmarshal(fields["expires_in"], &lifetime) != nil {
		return body
	}
	seconds, err := lifetime.Float64()
	if err != nil {
		return body
	}
	if seconds != 0 { // 0 means that the lifetime is unknown
		seconds = min(max(seconds, 1), math.MaxInt32)
	}
	fields["expires_in"] = strconv.AppendInt(nil, int64(seconds), 10)
	rounded, err := json.Marshal(fields)
	if err != nil {
		return body
	}
	return rounded
}
