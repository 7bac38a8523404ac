package auth

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
)

type roleFunc struct {
	surehook.AWSProvider
	assume func(context.Context, surehook.AWSRole) error
}

func (f roleFunc) AssumeRole(ctx context.Context, role surehook.AWSRole) (surehook.AWSCredentials, error) {
	return surehook.AWSCredentials{}, f.assume(ctx, role)
}

type deniedBecause string

func (deniedBecause) Error() string    { return surehook.ErrRoleDenied.Error() }
func (deniedBecause) Unwrap() error    { return surehook.ErrRoleDenied }
func (d deniedBecause) Reason() string { return string(d) }

func roleEndpoint() *surehook.Endpoint {
	d := &surehook.Destination{Type: surehook.DestinationSQS, Auth: surehook.AuthRole, ExternalID: "right"}
	return &surehook.Endpoint{ID: "whk_1", Tenant: "acme", Credentials: surehook.Credentials{Destination: d}}
}

func TestOnlyAnUnexpectedDenialIsLogged(t *testing.T) {
	var log strings.Builder
	provider := roleFunc{assume: func(_ context.Context, role surehook.AWSRole) error {
		if role.ExternalID == "right" {
			return deniedBecause("sts:TagSession")
		}
		return deniedBecause("deliberate")
	}}
	_, err := NewAWS(provider, nil, slog.New(slog.NewTextHandler(&log, nil)), time.Now).credentials(t.Context(), roleEndpoint())
	if err == nil || strings.Contains(err.Error(), "TagSession") {
		t.Errorf("got %v, want an error without STS's message", err)
	}
	if got := log.String(); !strings.Contains(got, "sts:TagSession") || strings.Contains(got, "deliberate") {
		t.Errorf("the log has %q, want only the reason of the real request", got)
	}
}

type failingClient struct {
	*egress.Guard
	result egress.Result
}

func (c failingClient) Do(context.Context, *egress.Request) egress.Result { return c.result }

func TestAFailedRequestToSTSKeepsItsSuspect(t *testing.T) {
	suspect := egress.NewDependency(egress.NameServers, nil)
	client := failingClient{egress.NewGuard(nil, nil), egress.Result{Code: surehook.DNS, Suspect: suspect}}
	provider := roleFunc{assume: func(ctx context.Context, role surehook.AWSRole) error {
		r, _ := http.NewRequestWithContext(ctx, http.MethodPost, "https://sts.example.com/", nil)
		_, err := role.Transport.RoundTrip(r)
		return err
	}}
	e := roleEndpoint()
	s, err := NewSender(client, e.Credentials, new(Tokens).For(1, e.Credentials, time.Now), "")
	if err != nil {
		t.Fatal(err)
	}
	s.UseDestination(NewAWS(provider, client, slog.New(slog.DiscardHandler), time.Now), e)
	if res := s.Do(t.Context(), &egress.Request{Timeout: time.Minute}, time.Now()); res.Suspect != suspect {
		t.Errorf("got %+v, want the resolver as the suspect", res)
	}
}
