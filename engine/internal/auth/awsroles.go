package auth

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"regexp"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
)

const (
	// CheckTimeout bounds the calls to AWS that are not part of an attempt.
	CheckTimeout = 10 * time.Second
	// principalRetry is the time between attempts to look up the server's principal.
	principalRetry = time.Minute
)

// ErrUnprotectedRole means that another tenant could use a role by naming it.
var ErrUnprotectedRole = errors.New("the role can be assumed without the right external ID; add a StringEquals condition on sts:ExternalId to its trust policy")

// AWS gets credentials from the operator's provider, and applies the rules that keep one
// tenant from using another's AWS resources. Its errors may be shown to tenants.
type AWS struct {
	provider surehook.AWSProvider // nil if the server has no identity
	client   Client
	log      *slog.Logger
	now      func() time.Time
	warnings rate.Sometimes
	denials  rate.Sometimes

	firstLookup  sync.Once
	mu           sync.Mutex
	principal    string
	nextLookupAt time.Time
}

// NewAWS takes a nil provider if the server has no AWS identity.
func NewAWS(provider surehook.AWSProvider, client Client, log *slog.Logger, now func() time.Time) *AWS {
	return &AWS{provider: provider, client: client, log: log, now: now, warnings: rate.Sometimes{Interval: time.Minute},
		denials: rate.Sometimes{First: 10, Interval: 10 * time.Second}}
}

// Principal returns the ARN for trust policies, or "" if the server has no usable identity.
// Only the first call waits for the lookup, which takes seconds on a machine outside AWS.
func (a *AWS) Principal(ctx context.Context) string {
	if a.provider == nil {
		return ""
	}
	ctx = context.WithoutCancel(ctx) // other callers share the result
	a.firstLookup.Do(func() { a.lookUpPrincipal(ctx) })
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.principal == "" && a.now().After(a.nextLookupAt) {
		a.nextLookupAt = a.now().Add(principalRetry)
		go a.lookUpPrincipal(ctx)
	}
	return a.principal
}

func (a *AWS) lookUpPrincipal(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, CheckTimeout)
	defer cancel()
	principal, err := a.provider.Principal(ctx)
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil {
		a.log.Info("destinations cannot use IAM roles", "error", err)
		a.nextLookupAt = a.now().Add(principalRetry)
		return
	}
	a.principal = principal
}

// ServerCredentials returns the server's own credentials.
func (a *AWS) ServerCredentials(ctx context.Context) (surehook.AWSCredentials, error) {
	if a.provider == nil {
		return surehook.AWSCredentials{}, surehook.ErrNoAWSIdentity
	}
	own, err := a.provider.Credentials(ctx)
	return own, a.hideIdentity(err)
}

// credentials returns the credentials of a destination without keys. A role is checked
// each time, because its trust policy can change after the endpoint was saved.
func (a *AWS) credentials(ctx context.Context, e *surehook.Endpoint) (surehook.AWSCredentials, error) {
	d := e.Credentials.Destination
	if d.Auth != surehook.AuthRole {
		if e.Scope() != surehook.ScopePlatform {
			return surehook.AWSCredentials{}, errors.New("only platform endpoints may use the server's AWS identity")
		}
		return a.ServerCredentials(ctx)
	}
	if err := a.CheckRole(ctx, e, d); err != nil {
		return surehook.AWSCredentials{}, err
	}
	assumed, err := a.assume(ctx, e, d, d.ExternalID)
	if errors.Is(err, surehook.ErrRoleDenied) {
		a.logDenial(e, err)
		return assumed, fmt.Errorf("%w: the role must exist, and its trust policy must allow sts:AssumeRole for this server with the external ID %s", err, d.ExternalID)
	}
	return assumed, err
}

// explainedDenial is a provider's error with STS's own message, which is only for the operator.
type explainedDenial interface {
	error
	Reason() string
}

func (a *AWS) logDenial(e *surehook.Endpoint, err error) {
	if denial, ok := errors.AsType[explainedDenial](err); ok {
		a.denials.Do(func() { a.log.Warn("STS denied a destination's role", "webhook_id", e.ID, "reason", denial.Reason()) })
	}
}

// CheckRole returns nil only if STS denies a tenant's or partner's role both without an
// external ID and with a wrong one. The platform's own roles need no external ID.
func (a *AWS) CheckRole(ctx context.Context, e *surehook.Endpoint, d *surehook.Destination) error {
	if e.Scope() == surehook.ScopePlatform {
		return nil
	}
	for _, wrongID := range []string{"", ExternalID([]byte(rand.Text()), e)} {
		_, err := a.assume(ctx, e, d, wrongID)
		if err == nil {
			return ErrUnprotectedRole
		}
		if !errors.Is(err, surehook.ErrRoleDenied) {
			return err
		}
	}
	return nil
}

var notInSessionName = regexp.MustCompile(`[^\w+=,.@-]`)

func (a *AWS) assume(ctx context.Context, e *surehook.Endpoint, d *surehook.Destination, externalID string) (surehook.AWSCredentials, error) {
	if a.provider == nil {
		return surehook.AWSCredentials{}, surehook.ErrNoAWSIdentity
	}
	assumed, err := a.provider.AssumeRole(ctx, surehook.AWSRole{
		ARN:         d.RoleARN,
		ExternalID:  externalID,
		SessionName: fmt.Sprintf("%.64s", "surehook-"+notInSessionName.ReplaceAllString(e.ID, "-")),
		Region:      d.Region,
		Transport:   stsTransport{a},
	})
	return assumed, a.hideIdentity(err)
}

// hideIdentity logs why the server has no identity, and returns an error without that detail.
func (a *AWS) hideIdentity(err error) error {
	if !errors.Is(err, surehook.ErrNoAWSIdentity) {
		return err
	}
	a.warnings.Do(func() { a.log.Warn("a destination needs the server's AWS credentials", "error", err) })
	return surehook.ErrNoAWSIdentity
}

// stsTransport sends a request of the AWS SDK through the guarded client.
type stsTransport struct{ *AWS }

func (t stsTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := readBody(r)
	if err != nil {
		return nil, err
	}
	target, err := t.client.ParseURL(r.URL.String())
	if err != nil {
		return nil, t.failure(&egress.Result{Code: surehook.InvalidURL, Err: err.Error()})
	}
	req := &egress.Request{Target: target, Header: fieldsOf(r.Header), Body: body, Answer: true, LargeResponse: true,
		ConnectTimeout: connectTimeout(r.Context())}
	res := t.client.Do(r.Context(), req)
	if res.Code != surehook.OK && res.Status < http.StatusBadRequest {
		return nil, t.failure(&res)
	}
	header := http.Header{"Content-Type": {res.ContentType}}
	return &http.Response{StatusCode: res.Status, Header: header, Body: io.NopCloser(bytes.NewReader(res.Body)), Request: r}, nil
}

// failure keeps the cause out of the error, because it can name the operator's addresses.
func (t stsTransport) failure(res *egress.Result) error {
	t.warnings.Do(func() { t.log.Warn("a request to STS failed", "code", res.Code, "error", res.Err) })
	if res.Code == surehook.InvalidURL || res.Code == surehook.SSRFBlocked {
		return errors.New("the address of STS is not allowed; the server's operator must correct that")
	}
	return &requestError{fmt.Sprintf("the request to STS failed (%s)", res.Code), res.Suspect}
}

func readBody(r *http.Request) ([]byte, error) {
	if r.Body == nil {
		return nil, nil
	}
	body, err := io.ReadAll(r.Body)
	return body, errors.Join(err, r.Body.Close())
}
