package app_test

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const (
	agentSecret     = "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3"
	nextAgentSecret = "whsec_NzY1NDMyMTBmZWRjYmE5ODc2NTQzMjEw"
)

type object = map[string]any

// mcpSite is a server whose catalog has order.paid.
type mcpSite struct {
	*client.Client
	t   *testing.T
	app *app.App
}

func allowLoopback(cfg *config.Config) {
	cfg.AllowNetworks = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
}

func newMCPSite(t *testing.T, dsn string, configure ...func(*config.Config)) *mcpSite {
	t.Helper()
	cfg := config.Default()
	cfg.Database = dsn
	cfg.AdminKey = watcherKey
	cfg.GHCommand = "off"
	if dsn != "" {
		cfg.MasterKey = strings.Repeat("B", 42) + "A="
	}
	for _, change := range append(configure, allowLoopback) {
		change(&cfg)
	}
	s := &mcpSite{t: t, app: apptest.Start(t, cfg, app.Options{})}
	s.Client = s.connect(watcherKey)
	s.putType(client.EventType{Name: "order.paid"})
	return s
}

func (s *mcpSite) check(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *mcpSite) connect(key string) *client.Client {
	c, err := client.New("http://"+s.app.Addr.String(), key)
	s.check(c, err)
	return c
}

// key creates a key that may subscribe, and returns its client and its ID.
func (s *mcpSite) key(in client.KeyInput) (*client.Client, string) {
	s.t.Helper()
	in.Permissions = append(in.Permissions, "webhooks:manage")
	in.Platform = in.TenantID == "" && in.PartnerID == ""
	key, err := s.CreateKey(s.t.Context(), in)
	s.check(key, err)
	return s.connect(key.Key), key.ID
}

func (s *mcpSite) putType(t client.EventType) {
	s.t.Helper()
	s.check(s.PutEventType(s.t.Context(), t))
}

// request checks the status of a call for which the client has no method.
func (s *mcpSite) request(key, method, path, body string, status int) {
	s.t.Helper()
	req, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.app.Addr.String()+path, strings.NewReader(body))
	s.check(req, err)
	req.Header = http.Header{"Authorization": {"Bearer " + key}, "Content-Type": {"application/json"}}
	res, err := http.DefaultClient.Do(req)
	s.check(res, err)
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	s.check(text, err)
	if res.StatusCode != status {
		s.t.Errorf("%s %s %s returned %d %s, want %d", method, path, body, res.StatusCode, text, status)
	}
}

// publish checks an event's number of deliveries, and returns its ID.
func (s *mcpSite) publish(e client.Event, deliveries int) string {
	s.t.Helper()
	if e.Type == "" {
		e.Type = "order.paid"
	}
	if e.Data == nil {
		e.Data = []byte(`{}`)
	}
	receipt, err := s.Publish(s.t.Context(), e)
	s.check(receipt, err)
	if receipt.Deliveries != deliveries {
		s.t.Errorf("%s of %q with subjects %q and identity %q has %d deliveries, want %d", e.Type, e.TenantID, e.Subjects, e.IdentityID, receipt.Deliveries, deliveries)
	}
	return receipt.ID
}

func (s *mcpSite) sentinelsOf(user string) (all []client.Sentinel) {
	s.t.Helper()
	for view, err := range s.Sentinels(s.t.Context(), client.SentinelFilter{Group: user}) {
		s.check(view, err)
		all = append(all, view)
	}
	return all
}

// agent is an MCP client with a callback. With a User, its calls are forwarded.
type agent struct {
	client.ForwardedMCPCall
	t           *testing.T
	api         *client.Client
	callback    *receivertest.Receiver
	url, secret string
}

func newAgent(t *testing.T, api *client.Client, tenant, user string) *agent {
	callback := receivertest.New(t, receivertest.EchoChallenge)
	return &agent{ForwardedMCPCall: client.ForwardedMCPCall{TenantID: tenant, User: user}, t: t, api: api, callback: callback, url: callback.URL + "/hook", secret: agentSecret}
}

// mcpOutcome has the fields of every result. Error is zero after a success.
type mcpOutcome struct {
	ID             string
	RefreshBefore  time.Time
	DeliveryStatus struct {
		LastError      string
		LastDeliveryAt time.Time
	}
	NextCursor string
	Events     []struct {
		Name          string
		PayloadSchema json.RawMessage
	}
	Error client.MCPError
}

// call is safe for concurrent use. params replace those of a plain subscription to order.paid.
func (a *agent) call(method string, params object) (out mcpOutcome) {
	a.t.Helper()
	all := object{"name": "order.paid", "cursor": nil, "delivery": object{"mode": "webhook", "url": a.url, "secret": a.secret}}
	maps.Copy(all, params)
	call := a.ForwardedMCPCall
	call.Method = "events/" + method
	call.Params, _ = json.Marshal(all)
	var response client.MCPResponse
	var err error
	if a.User == "" {
		response, err = a.api.CallMCP(a.t.Context(), call.MCPCall)
	} else {
		response, err = a.api.ForwardMCP(a.t.Context(), call)
	}
	if response.Error != nil {
		return mcpOutcome{Error: *response.Error}
	}
	if err == nil {
		err = json.Unmarshal(response.Result, &out)
	}
	if err != nil {
		a.t.Errorf("%s failed: %v", method, err)
	}
	return out
}

// expect checks a call's error code, which is 0 for success, and a text in its message or data.
func (a *agent) expect(method string, params object, code int, text string) mcpOutcome {
	a.t.Helper()
	out := a.call(method, params)
	if e := out.Error; e.Code != code || !strings.Contains(e.Message+string(e.Data), text) {
		a.t.Errorf("%s %v returned %d %q %s, want %d with %q", method, params, e.Code, e.Message, e.Data, code, text)
	}
	return out
}

func (a *agent) subscribe(params object) mcpOutcome {
	a.t.Helper()
	return a.expect("subscribe", params, 0, "")
}

func (a *agent) listed() (names []string) {
	a.t.Helper()
	for page := a.call("list", nil); ; page = a.call("list", object{"cursor": page.NextCursor}) {
		for _, e := range page.Events {
			names = append(names, e.Name)
		}
		if page.NextCursor == "" {
			return names
		}
	}
}

// received returns the requests whose body has a text, after waiting for n of them.
func (a *agent) received(n int, text string) (found []receivertest.Request) {
	a.t.Helper()
	testkit.WaitFor(a.t, time.Minute, "requests with "+text, func() bool {
		found = slices.DeleteFunc(a.callback.Requests(), func(r receivertest.Request) bool { return !strings.Contains(string(r.Body), text) })
		return len(found) >= n
	})
	return found
}

func argument(name string, value any) object { return object{"arguments": object{name: value}} }
