package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const key = "test-admin-key-0123456789"

// server is the real API, and remembers which routes were asked for.
type server struct {
	*httptest.Server
	api  http.Handler
	e    *engine.Engine
	mu   sync.Mutex
	seen map[string]bool
	docs *http.ServeMux
	all  []string
}

func start(t *testing.T) (*server, *client.Client) {
	t.Helper()
	e := enginetest.Start(t, engine.Options{AllowNetworks: enginetest.Loopback()})
	s := &server{e: e, api: api.New(api.Options{Engine: e, Version: "test", Sources: enginetest.Sources(t, e, "{")}), seen: map[string]bool{}, docs: http.NewServeMux()}
	s.Server = httptest.NewServer(s)
	t.Cleanup(s.Close)
	if _, _, err := api.EnsureAdminKey(t.Context(), e, key); err != nil {
		t.Fatal(err)
	}
	s.read(t)
	c, err := client.New(s.URL+"/", key)
	if err != nil {
		t.Fatal(err)
	}
	return s, c
}

// read learns the routes from the document.
func (s *server) read(t *testing.T) {
	t.Helper()
	w := httptest.NewRecorder()
	s.api.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "GET", "/openapi.json", nil))
	var doc struct{ Paths map[string]map[string]any }
	if err := json.Unmarshal(w.Body.Bytes(), &doc); err != nil {
		t.Fatal(err)
	}
	for path, ops := range doc.Paths {
		for method := range ops {
			pattern := strings.ToUpper(method) + " " + path
			s.docs.HandleFunc(pattern, func(http.ResponseWriter, *http.Request) {})
			if strings.HasPrefix(path, "/v1") {
				s.all = append(s.all, pattern)
			}
		}
	}
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_, pattern := s.docs.Handler(r)
	s.mu.Lock()
	s.seen[pattern] = true
	s.mu.Unlock()
	s.api.ServeHTTP(w, r)
}

// must ends the test on an error.
func must[T any](t *testing.T) func(v T, err error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func collect[T any](t *testing.T, seq func(func(T, error) bool)) (out []T) {
	t.Helper()
	for v, err := range seq {
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, v)
	}
	return out
}

// There is a method for every route.
func TestEveryRouteHasAMethod(t *testing.T) {
	s, c := start(t)
	ctx := t.Context()
	r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 500} })
	hook := must[client.Webhook](t)(c.CreateWebhook(ctx, client.WebhookInput{Platform: true, URL: r.URL + "/in", Subjects: []string{"a"}, Limits: &client.Limits{Attempts: 1}}))
	if hook.Secret == "" {
		t.Fatal("no secret")
	}
	data := " {\"k\" : \"<&>\u2028\",\n\"n\":12345678901234567890} "
	ev := must[client.Receipt](t)(c.Publish(ctx, client.Event{Type: "order.paid", Subjects: []string{"a"}, Data: json.RawMessage(data)}))
	if got := must[client.Event](t)(c.Event(ctx, ev.ID)); string(got.Data) != strings.TrimSpace(data) {
		t.Errorf("data came back as %s", got.Data)
	}
	r.Wait(t, 1)
	var letters []client.DeadLetter
	for len(letters) == 0 {
		letters = collect(t, c.DeadLetters(ctx, client.DeadLetterFilter{WebhookID: hook.ID}))
	}
	if d := must[client.DeadLetter](t)(c.DeadLetter(ctx, letters[0].ID)); d.EventID != ev.ID || d.Error == nil || *d.Error != "status_5xx" {
		t.Errorf("%+v", d)
	}
	if d := must[client.Delivery](t)(c.Delivery(ctx, hook.ID, ev.ID)); d.Status != "dead" {
		t.Errorf("%+v", d)
	}
	preview := must[client.Preview](t)(c.Preview(ctx, client.PreviewInput{WebhookID: hook.ID, EventID: ev.ID, Transform: "[event.type]"}))
	if preview != (client.Preview{Matched: true, Body: `["order.paid"]`, Request: preview.Request}) || preview.Request.Method != http.MethodPost {
		t.Errorf("%+v", preview)
	}
	reads(t, c, hook.ID, ev.ID)
	pulls(t, c)
	meters(t, c)
	if err := c.TakeOverSource(ctx, "orders"); err == nil || !strings.Contains(err.Error(), "only an outbox source") {
		t.Errorf("a Kafka source's takeover returned %v, want a refusal", err)
	}
	enginetest.StoppedOutbox(t, s.e, "shop")
	if err := c.RetireSource(ctx, "shop"); err != nil {
		t.Errorf("retiring a stopped source: %v", err)
	}
	changes(t, c, hook.ID, ev.ID, letters[0].ID)
	for _, pattern := range s.all {
		if !s.seen[pattern] {
			t.Errorf("no method asks for %s", pattern)
		}
	}
}

func reads(t *testing.T, c *client.Client, hook, ev string) {
	t.Helper()
	ctx := t.Context()
	attempt := collect(t, c.EventAttempts(ctx, ev))[0]
	if got := must[client.AttemptDetail](t)(c.Attempt(ctx, attempt.EventID, attempt.ID)); got.HTTPRequest == nil || got.HTTPResponse == nil {
		t.Errorf("attempt without its request or response: %+v", got)
	}
	for name, n := range map[string]int{
		"events": len(collect(t, c.Events(ctx, client.EventFilter{Type: "order.*", WebhookID: hook, Since: time.Now().Add(-time.Hour)}))), "event's endpoints": len(collect(t, c.EventEndpoints(ctx, "", ev))),
		"event's deliveries": len(collect(t, c.EventDeliveries(ctx, ev))),
		"event's attempts":   len(collect(t, c.EventAttempts(ctx, ev))), "webhooks": len(collect(t, c.Webhooks(ctx, client.WebhookFilter{Platform: true, Enabled: "true", State: "degraded", Search: hook}))),
		"history": min(1, len(collect(t, c.WebhookHistory(ctx, hook, client.Page{})))), "attempts": len(collect(t, c.WebhookAttempts(ctx, hook, client.Page{}))), "deliveries": len(collect(t, c.Deliveries(ctx, hook, "dead", client.Page{}))),
		"keys": len(collect(t, c.Keys(ctx))), "audit log": min(1, len(collect(t, c.AuditLog(ctx, "", client.Page{})))),
		"stats": min(1, len(must[[]client.StatsBucket](t)(c.Stats(ctx, hook, time.Now().Add(-time.Hour), time.Time{}, time.Minute)))),
	} {
		if n != 1 {
			t.Errorf("%s: %d rows", name, n)
		}
	}
	if got, err := c.Skipped(ctx, hook); err != nil || got.Events != 0 {
		t.Error(got, err)
	}
	if p := must[client.Pending](t)(c.Pending(ctx, hook)); p != (client.Pending{}) {
		t.Errorf("%+v", p)
	}
	if o := must[client.Overview](t)(c.Overview(ctx)); o.DeadLetters != 1 || o.Webhooks.Degraded != 1 {
		t.Errorf("%+v", o)
	}
	if l := must[client.Lane](t)(c.Lane(ctx, hook)); l.Breaker != "closed" {
		t.Errorf("%+v", l)
	}
	if b := must[[]client.StatsBucket](t)(c.AllStats(ctx, time.Now().Add(-time.Hour), time.Time{}, time.Minute)); len(b) == 0 {
		t.Error("no statistics")
	}
	if s := must[client.System](t)(c.System(ctx)); s.Version != "test" || s.Nodes != 1 {
		t.Errorf("%+v", s)
	}
	if status := must[client.Status](t)(c.Status(ctx)); !status.Healthy || status.Deliveries == nil {
		t.Errorf("the status is %+v, want a healthy one with deliveries", status)
	}
	if problems := must[[]client.ServerProblem](t)(c.Problems(ctx)); len(problems) != 0 {
		t.Error(problems)
	}
	if n := must[[]client.Node](t)(c.Nodes(ctx)); len(n) != 1 || !n[0].Here || !n[0].Delivers {
		t.Errorf("%+v", n)
	}
	sources(ctx, t, c)
	must[[]client.Lane](t)(c.Lanes(ctx)) // a node that has nothing to do has none
	if setup := must[client.DestinationSetup](t)(c.DestinationSetup(ctx, client.DestinationQuery{Type: "s3"})); setup.PermissionPolicy == "" {
		t.Errorf("%+v", setup)
	}
	if u := must[client.CheckedURL](t)(c.CheckURL(ctx, "ftp://example.com")); u.Allowed || u.Reason == "" {
		t.Errorf("%+v", u)
	}
	if l := must[client.PortalLink](t)(c.CreatePortalLink(ctx, client.PortalLinkInput{TenantID: "acme"})); !strings.Contains(l.URL, "token=") {
		t.Errorf("%+v", l)
	}
	list := client.MCPCall{Method: "events/list"}
	must[client.MCPResponse](t)(c.CallMCP(ctx, list))
	must[client.MCPResponse](t)(c.ForwardMCP(ctx, client.ForwardedMCPCall{MCPCall: list, TenantID: "acme", User: "u"}))
	must[int](t)(c.EndMCPSubscriptions(ctx, "acme", "u"))
	if p := must[[]client.SentinelProvider](t)(c.SentinelProviders(ctx)); len(p) == 0 || must[client.SentinelProvider](t)(c.SentinelProvider(ctx, p[0].Slug)).Slug != p[0].Slug {
		t.Errorf("%+v", p)
	}
	if err := c.Ready(ctx); err != nil {
		t.Error(err)
	}
	if v := must[string](t)(c.Version(ctx)); v != "test" {
		t.Errorf("version %q", v)
	}
}

// pulls reads the inboxes of a webhook and of a session.
func pulls(t *testing.T, c *client.Client) {
	t.Helper()
	ctx := t.Context()
	hook := must[client.Webhook](t)(c.CreateWebhook(ctx, client.WebhookInput{Platform: true, Target: "pull", Subjects: []string{"pulled"}}))
	must[client.Session](t)(c.OpenSession(ctx, "agent", false))
	ev := must[client.Receipt](t)(c.Publish(ctx, client.Event{Type: "pulled", Subjects: []string{"pulled"}, Data: json.RawMessage(`1`)}))
	p := must[client.PullPage](t)(c.Pull(ctx, client.WebhookInbox(hook.ID), client.PullInput{Wait: time.Minute}))
	if len(p.Items) != 1 || p.Items[0].ID != ev.ID {
		t.Fatalf("%+v", p)
	}
	if n := must[int](t)(c.Ack(ctx, client.WebhookInbox(hook.ID), p.Next)); n != 1 {
		t.Errorf("%d acknowledged", n)
	}
	if i := must[client.InboxState](t)(c.InboxState(ctx, hook.ID)); i.Events != 0 {
		t.Errorf("%+v", i)
	}
	empty := must[client.PullPage](t)(c.Pull(ctx, client.SessionInbox("agent", ""), client.PullInput{}))
	must[int](t)(c.Ack(ctx, client.SessionInbox("agent", ""), empty.Next))
	if s := must[client.Session](t)(c.Session(ctx, "agent")); !s.Alive || len(collect(t, c.Sessions(ctx, ""))) != 1 {
		t.Errorf("%+v", s)
	}
	if err := c.CloseSession(ctx, "agent"); err != nil {
		t.Error(err)
	}
	if err := c.DeleteWebhook(ctx, hook.ID); err != nil {
		t.Error(err)
	}
}

func customProfiles(t *testing.T, c *client.Client) {
	t.Helper()
	ctx := t.Context()
	must[client.Profile](t)(c.Profiles().Put(ctx, "legacy", client.ProfileInput{}))
	if p := must[client.Profile](t)(c.Profiles().Get(ctx, "legacy")); p.Envelope != "standard" || len(must[[]client.Profile](t)(c.Profiles().List(ctx))) != 1 {
		t.Errorf("%+v", p)
	}
	for _, err := range c.Profiles().ComparedEndpoints(ctx, "") {
		if err != nil {
			t.Errorf("got %v, want the compared endpoints", err)
		}
	}
	compared := must[[]client.Comparison](t)(c.Profiles().Compare(ctx, client.ComparisonInput{Requests: []client.RecordedRequest{{Method: http.MethodPost, Target: "/unknown"}}}))
	if len(compared) != 1 || compared[0].Matches {
		t.Errorf("%+v", compared)
	}
	if err := c.Profiles().Delete(ctx, "legacy"); err != nil {
		t.Error(err)
	}
}

func changes(t *testing.T, c *client.Client, hook, ev, letter string) {
	t.Helper()
	ctx := t.Context()
	if w := must[client.Webhook](t)(c.PauseWebhook(ctx, hook)); !w.Paused || !w.Enabled {
		t.Errorf("%+v", w)
	}
	if w := must[client.Webhook](t)(c.ResumeWebhook(ctx, hook)); w.Paused {
		t.Errorf("%+v", w)
	}
	w := must[client.Webhook](t)(c.UpdateWebhook(ctx, hook, client.WebhookPatch{Clear: []string{"subjects", "limits"}, Description: new("x<y")}))
	if w.Subjects != nil || w.Limits.Attempts != 0 || w.Description != "x<y" || fmt.Sprint(w.EventTypes) != "[*]" {
		t.Errorf("%+v", w)
	}
	if w := must[client.Webhook](t)(c.Webhook(ctx, hook)); w.Secret != "" {
		t.Error("the secret is shown again")
	}
	must[client.Rotated](t)(c.RotateSecret(ctx, hook, 90*time.Minute))
	must[client.Attempt](t)(c.TestWebhook(ctx, hook))
	must[client.WebhookCheck](t)(c.CheckWebhook(ctx, hook))
	must[client.Queued](t)(c.ReplayDeadLetters(ctx, []string{letter}))
	if got := must[client.CanceledDeliveries](t)(c.CancelDeliveries(ctx, client.Cancellation{TenantID: "nobody"}, nil)); got.Canceled != 0 {
		t.Errorf("%+v", got)
	}
	if got := must[client.BulkReplay](t)(c.ReplayMatchingDeadLetters(ctx, client.DeadLetterFilter{TenantID: "nobody"}, nil)); got.Queued != 0 {
		t.Errorf("%+v", got)
	}
	must[client.Queued](t)(c.ReplayDelivery(ctx, hook, ev))
	since := time.Now().Add(-time.Hour)
	job := must[client.Queued](t)(c.Replay(ctx, hook, client.ReplayInput{Since: &since, Background: true})).Replay
	must[client.Replay](t)(c.CancelReplay(ctx, job.ID))
	must[client.Replay](t)(c.GetReplay(ctx, job.ID))
	must[client.EventType](t)(c.PutEventType(ctx, client.EventType{Name: "a", Schema: json.RawMessage(`{"type":"string"}`), Validate: true}))
	must[client.EventType](t)(c.EventType(ctx, "a"))
	must[client.EventTypePlan](t)(c.ImportEventTypes(ctx, client.EventTypeImport{EventTypes: []client.ImportedEventType{{Name: "b"}}, DryRun: true}))
	must[[]client.WebhookImportResult](t)(c.ImportWebhooks(ctx, client.WebhookImport{Endpoints: []client.ImportedWebhook{{}}, DryRun: true}))
	must[[]client.PlannedWebhook](t)(c.ApplyWebhooks(ctx, client.WebhookList{Endpoints: []client.AppliedWebhook{{Platform: true, UID: "inbox", Target: "pull"}}, DryRun: true}))
	must[client.WebhookExport](t)(c.ExportWebhooks(ctx))
	must[[]client.EventType](t)(c.EventTypes(ctx))
	must[client.Tenant](t)(c.PutTenant(ctx, "acme", client.TenantInput{Name: "Acme", PartnerID: "p"}))
	if got := must[client.Tenant](t)(c.UpdateTenant(ctx, "acme", client.TenantPatch{Name: new(""), EventsDays: new(7)})); got.Name != "" || got.PartnerID == nil || got.EventsDays != 7 {
		t.Errorf("%+v", got)
	}
	must[client.Tenant](t)(c.Tenant(ctx, "acme"))
	customProfiles(t, c)
	must[client.Partner](t)(c.PutPartner(ctx, "p", "Hub", "suspended"))
	if p := must[client.Partner](t)(c.Partner(ctx, "p")); p.Status != "suspended" || p.Name != "Hub" || len(collect(t, c.Partners(ctx))) != 1 {
		t.Errorf("%+v", p)
	}
	if e := must[client.Erased](t)(c.Erase(ctx, client.Erasure{IDs: []string{ev}})); e.Events != 1 || e.Next != "" {
		t.Errorf("%+v", e)
	}
	k := must[client.Key](t)(c.CreateKey(ctx, client.KeyInput{Platform: true, Permissions: []string{"read"}}))
	if _, err := c.DiscardDeadLetters(ctx, []string{"ded_1"}); err == nil {
		t.Error("an unknown dead letter is discarded")
	}
	if n := len(collect(t, c.Replays(ctx, hook))) + len(collect(t, c.Tenants(ctx))); n != 2 {
		t.Errorf("%d rows", n)
	}
	later := must[client.Receipt](t)(c.Publish(ctx, client.Event{Type: "b", Data: json.RawMessage("1"), DeliverAt: time.Now().Add(time.Hour).Format(time.RFC3339)}))
	if got := must[client.CanceledEvent](t)(c.CancelEvent(ctx, "", later.ID)); got.Status != "canceled" {
		t.Errorf("canceled event: %+v", got)
	}
	if _, err := c.PublishTerminal(ctx, client.Event{Type: "b", Status: "canceled", Data: json.RawMessage("1")}); err == nil {
		t.Error("a canceled event was published as terminal")
	}
	must[[]client.BatchResult](t)(c.PublishBatch(ctx, []client.Event{{Type: "b", Data: json.RawMessage("1")}}))
	must[client.OffboardedTenant](t)(c.OffboardTenant(ctx, "leaving"))
	must[client.Pause](t)(c.Pause(ctx, "a test"))
	for _, err := range []error{c.Resume(ctx), c.RevokePreviousSecret(ctx, hook), c.DeleteEventType(ctx, "a"), c.DeleteTenant(ctx, "acme"), c.DeletePartner(ctx, "p"), c.RevokeKey(ctx, k.ID), c.DeleteWebhook(ctx, hook)} {
		if err != nil {
			t.Error(err)
		}
	}
}

func TestPagesAreFollowed(t *testing.T) {
	_, c := start(t)
	var lines strings.Builder
	for i := range 25 {
		fmt.Fprintf(&lines, "{\"type\":\"a\",\"id\":\"e%d\",\"data\":%d}\n\n", i, i)
	}
	if err := c.PublishLines(t.Context(), strings.NewReader(lines.String()), func([]client.Line) error { return nil }); err != nil {
		t.Fatal(err)
	}
	seq := c.Events(t.Context(), client.EventFilter{Page: client.Page{Limit: 10}})
	for range 2 { // a listing may be read twice
		if got := collect(t, seq); len(got) != 25 || got[0].ID != "e24" || got[24].ID != "e0" {
			t.Errorf("%d rows: %+v", len(got), got)
		}
	}
	n := 0
	for _, err := range seq {
		if err != nil {
			t.Fatal(err)
		}
		if n++; n == 12 {
			break
		}
	}
}

func TestErrorsTellWhatIsWrong(t *testing.T) {
	s, c := start(t)
	_, err := c.CreateWebhook(t.Context(), client.WebhookInput{Platform: true, URL: "ftp://secret-token.example.com"})
	p, ok := errors.AsType[*client.Problem](err)
	if !ok || p.Status != 400 || p.Code != "invalid_request" || p.Errors[0].Path != "url" || p.RequestID == "" || strings.Contains(err.Error(), "secret-token") {
		t.Errorf("%+v", err)
	}
	wrong, err := client.New(s.URL, "wrong-key-s3cret")
	if err != nil {
		t.Fatal(err)
	}
	_, err = wrong.Webhook(t.Context(), "whk_1")
	if p, ok := errors.AsType[*client.Problem](err); !ok || p.Code != "unauthorized" || strings.Contains(err.Error(), "s3cret") {
		t.Errorf("%+v", err)
	}
	s.Close()
	if _, err = c.Webhook(t.Context(), "whk_s3cret"); err == nil || strings.Contains(err.Error(), "s3cret") || strings.Contains(err.Error(), key) {
		t.Errorf("%v", err)
	}
	for _, bad := range [][2]string{{"", key}, {"ftp://x", key}, {"127.0.0.1:8080", key}, {s.URL, ""}} {
		if _, err := client.New(bad[0], bad[1]); err == nil {
			t.Errorf("%q is taken", bad)
		}
	}
}

// busy answers 503 a number of times, and keeps what it was sent.
func busy(t *testing.T, times int) (c *client.Client, bodies func() []string) {
	t.Helper()
	var mu sync.Mutex
	var got []string
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		if got = append(got, string(body)); len(got) <= times {
			w.Header().Set("Retry-After", "0")
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = io.WriteString(w, `{"code":"store_unavailable","detail":"the disk is full","status":503}`)
			return
		}
		var in struct{ Events []json.RawMessage }
		_ = json.Unmarshal(body, &in)
		_, _ = io.WriteString(w, `{"results":[`+strings.TrimSuffix(strings.Repeat(`{"id":"x"},`, len(in.Events)), ",")+`]}`)
	}))
	t.Cleanup(s.Close)
	c, err := client.New(s.URL, key)
	if err != nil {
		t.Fatal(err)
	}
	return c, func() []string { mu.Lock(); defer mu.Unlock(); return slices.Clone(got) }
}

// Publishing is repeated after a 503, and a repeat can't be another event.
func TestPublishingIsRepeated(t *testing.T) {
	c, bodies := busy(t, 2)
	n := 0
	err := c.PublishLines(t.Context(), strings.NewReader(`{"type":"a","data":1}`+"\n"+`{"type":"a","data":2}`), func(lines []client.Line) error {
		n += len(lines)
		return nil
	})
	got := bodies()
	if err != nil || n != 2 || len(got) != 3 || got[0] != got[1] || got[1] != got[2] || !strings.Contains(got[0], `"id":"evt_`) {
		t.Errorf("%v, %d results: %q", err, n, got)
	}
}

// Other changes aren't: the server may have made them.
func TestChangesAreSentOnce(t *testing.T) {
	c, bodies := busy(t, 100)
	_, err := c.CreateWebhook(t.Context(), client.WebhookInput{Platform: true, URL: "https://h.example.com/"})
	if p, ok := errors.AsType[*client.Problem](err); !ok || p.Status != 503 || len(bodies()) != 1 {
		t.Errorf("%v after %d requests", err, len(bodies()))
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { _, err := c.Webhook(ctx, "whk_1"); done <- err }()
	for len(bodies()) < 3 { // it is waiting to ask once more
		if ctx.Err() != nil {
			break
		}
	}
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("%v", err)
	}
}

func TestEmptyListDoesNotEraseATenant(t *testing.T) {
	_, c := start(t)
	_, err := c.Erase(t.Context(), client.Erasure{TenantID: "a", IDs: []string{}})
	if p, ok := errors.AsType[*client.Problem](err); !ok || p.Status != http.StatusBadRequest {
		t.Error(err)
	}
}

func sources(ctx context.Context, t *testing.T, c *client.Client) {
	if s := must[[]client.Source](t)(c.Sources(ctx)); len(s) != 1 || s[0].Refused != 1 || s[0].Lag != nil {
		t.Errorf("%+v", s)
	}
	if r := collect(t, c.SourceRefusals(ctx, "orders", client.Page{})); len(r) != 1 || *r[0].Body != "{" {
		t.Errorf("%+v", r)
	}
	sample := &client.SampleMessage{Body: `{"type":"a","data":1}`}
	if p := must[client.SourcePreview](t)(c.PreviewSource(ctx, client.SourcePreviewInput{Source: "orders", Message: sample})); *p.Event.TenantID != "acme" {
		t.Errorf("%+v", p)
	}
	if r := must[client.ReprocessResult](t)(c.ReprocessRefusals(ctx, "orders")); len(r.Remaining) != 1 {
		t.Errorf("%+v", r)
	}
	if r := must[client.DiscardRefusalsResult](t)(c.DiscardRefusals(ctx, "orders", client.DiscardRefusalsInput{All: true})); r.Discarded != 1 {
		t.Errorf("%d messages were discarded, want 1", r.Discarded)
	}
}
