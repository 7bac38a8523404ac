package client_test

import (
	"bytes"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// Earlier versions accepted such events, so the test writes one directly to the store.
func TestStoredEventBeyondTheDepthLimitCanBeRead(t *testing.T) {
	ctx, data := t.Context(), strings.Repeat("[", 10000)+strings.Repeat("]", 10000)
	store := enginetest.SQLite(t)
	e := enginetest.Start(t, engine.Options{Store: store})
	if _, _, err := api.EnsureAdminKey(ctx, e, key); err != nil {
		t.Fatal(err)
	}
	srv := httptest.NewServer(api.New(api.Options{Engine: e}))
	defer srv.Close()
	c := must[*client.Client](t)(client.New(srv.URL, key))
	if _, err := c.CreateWebhook(ctx, client.WebhookInput{Platform: true, Target: "pull"}); err != nil {
		t.Fatal(err)
	}
	endpoints, version, err := storage.ChangedEndpoints(ctx, store, 0)
	if err != nil {
		t.Fatal(err)
	}
	ep, ev := endpoints[0], &surehook.Event{ID: "deep", Type: "a", OccurredAt: time.Now(), Data: []byte(data)}
	must[[]storage.Appended](t)(store.Append(ctx, storage.AppendRequest{Version: version, Items: []storage.Append{{Event: ev, Targets: []storage.Target{{EndpointKey: ep.Key, Inbox: ep.Inbox}}}}}))
	if page, err := c.Pull(ctx, client.WebhookInbox(ep.ID), client.PullInput{}); err != nil || len(page.Items) != 1 || !bytes.Contains(page.Items[0].Body, ev.Data) {
		t.Error("the event cannot be pulled:", err)
	}
	if got, err := c.Event(ctx, ev.ID); err != nil || string(got.Data) != data {
		t.Error("the event cannot be read:", err)
	}
}
