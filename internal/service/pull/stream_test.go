package pull_test

import (
	"testing"

	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/publish"
	"github.com/surehook/surehook/internal/service/pull"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

func TestRevokingAKeyEndsABusyStream(t *testing.T) {
	s := servicetest.New(t)
	ctx, owner, reader := t.Context(), s.Caller(t, servicetest.Keys[0]), s.Caller(t, servicetest.Keys[0])
	hook := must(s.Endpoints.CreateWebhook(ctx, owner, endpoints.CreateWebhookRequest{Body: endpoints.WebhookInput{Platform: true, Target: "pull"}}))
	stream := must(s.Pull.PullWebhook(ctx, reader, pull.WebhookRequest{apitypes.ByWebhook{ID: hook.ID}, pull.Options{Stream: true}})).Stream
	defer stream.Close()
	must(s.Publish.Publish(ctx, owner, publish.Request{Event: servicetest.AcmeEvent}))
	if err := s.Keys.RevokeKey(ctx, owner, apitypes.ByID{ID: reader.Key.ID}); err != nil {
		t.Fatal(err)
	}
	if page, err := stream.Next(ctx); err == nil || len(page.Items) > 0 {
		t.Errorf("a revoked key read %d events, error %v", len(page.Items), err)
	}
}

func must[T any](v T, err error) T { return servicetest.Must(v, err) }
