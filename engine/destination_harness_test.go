package engine_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

const (
	testKeyID  = "AKIDFORTESTS0001"
	testSecret = "dummy/secret+of/the/destination"
	testRole   = "arn:aws:iam::123456789012:role/deliveries"
	sqsSuccess = `{"MessageId":"1"}`
)

type awsCall struct {
	header http.Header
	body   string
}

// scriptedService gives the responses that moto cannot, such as throttling.
type scriptedService struct {
	*httptest.Server
	mu    sync.Mutex
	calls []awsCall
}

func newScriptedService(t testing.TB, respond func(n int, call awsCall) (int, string)) *scriptedService {
	s := &scriptedService{}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		call := awsCall{header: r.Header, body: string(body)}
		s.mu.Lock()
		s.calls = append(s.calls, call)
		n := len(s.calls)
		s.mu.Unlock()
		status, text := respond(n, call)
		if r.Method == http.MethodPut && text == sqsSuccess { // S3 accepts with an ETag instead
			w.Header().Set("ETag", `"1"`)
			text = ""
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, text)
	}))
	t.Cleanup(s.Close)
	return s
}

func (s *scriptedService) received() []awsCall {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.calls)
}

func acceptMessages(_ int, call awsCall) (int, string) {
	if call.header.Get("X-Amz-Target") == "AWSEvents.DescribeEventBus" {
		return http.StatusOK, `{"Name":"orders"}`
	}
	return http.StatusOK, sqsSuccess
}

func withKeys(t surehook.DestinationType) *surehook.Destination {
	d := &surehook.Destination{Type: t, Region: "us-east-1", AccessKeyID: testKeyID, SecretAccessKey: testSecret}
	if t == surehook.DestinationEventBridge {
		d.EventBus = "orders"
	}
	return d
}

func withRole() *surehook.Destination {
	return &surehook.Destination{Type: surehook.DestinationSQS, Region: "us-east-1", RoleARN: testRole}
}

// webhook returns an endpoint of the tenant acme, with short retry delays.
func (s *scriptedService) webhook(d *surehook.Destination) engine.Webhook {
	w := engine.Webhook{Tenant: "acme", URL: s.URL, Credentials: surehook.Credentials{Destination: d}}
	if d.Type != surehook.DestinationEventBridge {
		w.URL += "/123456789012/orders"
	}
	w.Limits.Waits = []time.Duration{time.Millisecond, time.Millisecond}
	return w
}

func (b *bed) createDestination(w engine.Webhook) *surehook.Endpoint {
	b.t.Helper()
	ep, _, err := b.CreateWebhook(b.t.Context(), enginetest.Scoped(w), engine.Actor{})
	if err != nil {
		b.t.Fatal(err)
	}
	return ep
}

// deliverForAcme publishes an event and waits until its deliveries have ended.
func (b *bed) deliverForAcme(data string) {
	b.t.Helper()
	if _, err := b.Publish(b.t.Context(), surehook.Event{Tenant: "acme", Type: "order.paid", Data: []byte(data)}); err != nil {
		b.t.Fatal(err)
	}
	b.idle()
}

func (b *bed) testDestination(ep *surehook.Endpoint) *surehook.Attempt {
	b.t.Helper()
	a, err := b.TestWebhook(b.t.Context(), ep.ID, engine.Actor{})
	if err != nil {
		b.t.Fatal(err)
	}
	return a
}

func invalidPath(err error) string {
	if invalid, ok := errors.AsType[*surehook.Error](err); ok && len(invalid.Fields) > 0 {
		return invalid.Fields[0].Path
	}
	return fmt.Sprint(err)
}

// scriptedRoles has one role, whose trust policy a test can replace.
type scriptedRoles struct {
	mu       sync.Mutex
	trust    func(externalID string) error
	sessions int
}

func (r *scriptedRoles) setTrust(trust func(externalID string) error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.trust = trust
}

func requireExternalID(want string) func(string) error {
	return func(got string) error {
		if got != want {
			return surehook.ErrRoleDenied
		}
		return nil
	}
}

func (r *scriptedRoles) Credentials(context.Context) (surehook.AWSCredentials, error) {
	return surehook.AWSCredentials{AccessKeyID: "SERVERKEY", SecretAccessKey: "server-secret"}, nil
}

func (r *scriptedRoles) Principal(context.Context) (string, error) {
	return "arn:aws:iam::111111111111:root", nil
}

func (r *scriptedRoles) AssumeRole(_ context.Context, role surehook.AWSRole) (surehook.AWSCredentials, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.trust(role.ExternalID); err != nil {
		return surehook.AWSCredentials{}, err
	}
	r.sessions++
	return surehook.AWSCredentials{AccessKeyID: "ROLEKEY", SecretAccessKey: "role-secret", SessionToken: fmt.Sprint("session-token-", r.sessions)}, nil
}
