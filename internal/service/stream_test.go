package service

import "testing"

func TestRevokingAKeyEndsABusyStream(t *testing.T) {
	s := newService(t, RequestLimits{})
	ctx, owner, reader := t.Context(), newPrincipal(t, s, principals[0]), newPrincipal(t, s, principals[0])
	hook := must(s.CreateWebhook(ctx, owner, CreateWebhookRequest{Body: WebhookInput{Target: "pull"}}))
	stream := must(s.PullWebhook(ctx, reader, PullWebhookRequest{ByWebhook{hook.ID}, PullOptions{Stream: true}})).Stream
	defer stream.Close()
	must(s.Publish(ctx, owner, PublishRequest{Event: acmeEvent}))
	if err := s.RevokeKey(ctx, owner, ByID{reader.Key.ID}); err != nil {
		t.Fatal(err)
	}
	if page, err := stream.Next(ctx); err == nil || len(page.Items) > 0 {
		t.Errorf("a revoked key read %d events, error %v", len(page.Items), err)
	}
}
