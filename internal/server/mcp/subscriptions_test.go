package mcp

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/internal/testkit"
)

const (
	initializeRevision = "2025-11-25"
	discoverRevision   = "2026-07-28"
)

type members = map[string]any

var namesExtension = members{"extensions": members{mcpevents.Extension: members{}}}

// rawClient writes JSON-RPC itself, because the SDK's client drops what it does not know.
type rawClient struct {
	t            *testing.T
	transport    string
	revision     string
	capabilities members
	lastID       int
	exchange     func(message string) gjson.Result
}

// eachConnection runs a test on both transports and both revisions.
func eachConnection(t *testing.T, test func(t *testing.T, c *rawClient)) {
	for _, transport := range []string{"stdio", "http"} {
		for _, revision := range []string{initializeRevision, discoverRevision} {
			t.Run(transport+" "+revision, func(t *testing.T) {
				test(t, &rawClient{t: t, transport: transport, revision: revision, capabilities: members{}})
			})
		}
	}
}

func (c *rawClient) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// open connects to a new MCP server, and returns the response to the handshake.
func (c *rawClient) open(opt Options, key string) gjson.Result {
	if c.transport == "stdio" {
		c.openStdio(opt, key)
		return c.handshake()
	}
	handler, err := Handler(opt)
	c.check(err)
	c.exchange = func(message string) gjson.Result {
		return gjson.Parse(c.post(handler, key, gjson.Get(message, "params.name").Str, message).Body.String())
	}
	return c.handshake()
}

func (c *rawClient) openStdio(opt Options, key string) {
	in, requests := io.Pipe()
	responses, out := io.Pipe()
	ended := make(chan error, 1)
	go func() { ended <- Stdio(c.t.Context(), opt, key, in, out) }()
	c.t.Cleanup(func() { c.check(<-ended) })
	lines := bufio.NewReader(responses)
	c.exchange = func(message string) gjson.Result {
		_, err := io.WriteString(requests, message+"\n")
		c.check(err)
		line, err := lines.ReadString('\n')
		c.check(err)
		return gjson.Parse(line)
	}
}

func (c *rawClient) post(handler http.Handler, key, name, message string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(message))
	r.Header.Set("Authorization", "Bearer "+key)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Accept", "application/json, text/event-stream")
	r.Header.Set("Mcp-Protocol-Version", c.revision)
	if c.revision == discoverRevision {
		r.Header.Set("Mcp-Method", gjson.Get(message, "method").Str)
		if name != "" {
			r.Header.Set("Mcp-Name", name)
		}
	}
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, r)
	return w
}

func (c *rawClient) handshake() gjson.Result {
	if c.revision == discoverRevision {
		return c.call("server/discover", nil)
	}
	return c.call("initialize", members{"protocolVersion": c.revision, "capabilities": c.capabilities, "clientInfo": members{"name": "agent", "version": "1"}})
}

func (c *rawClient) message(method string, params members) string {
	all := members{}
	maps.Copy(all, params)
	if c.revision == discoverRevision {
		all["_meta"] = members{"io.modelcontextprotocol/protocolVersion": c.revision, "io.modelcontextprotocol/clientCapabilities": c.capabilities}
	}
	c.lastID++
	encoded, err := json.Marshal(members{"jsonrpc": "2.0", "id": c.lastID, "method": method, "params": all})
	c.check(err)
	return string(encoded)
}

func (c *rawClient) call(method string, params members) gjson.Result {
	return c.exchange(c.message(method, params))
}

// expectMember compares the text at a GJSON path.
func expectMember(t *testing.T, response gjson.Result, path, want string) {
	t.Helper()
	if got := response.Get(path).String(); got != want {
		t.Errorf("%s is %q, want %q, in %s", path, got, want, response.Raw)
	}
}

// newEventSite returns a server with the type order.paid.
func newEventSite(t *testing.T) *site {
	s := newSite(t, func(cfg *config.Config) { cfg.AllowNetworks = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")} })
	if _, err := s.api.PutEventType(t.Context(), client.EventType{Name: "order.paid"}); err != nil {
		t.Fatal(err)
	}
	return s
}

// subscriptionTo returns parameters whose callback passes the challenge.
func subscriptionTo(t *testing.T, name string) members {
	callback := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // either error fails the challenge
		_ = json.NewEncoder(w).Encode(members{"challenge": gjson.GetBytes(body, "challenge").Str})
	}))
	t.Cleanup(callback.Close)
	secret := "whsec_" + base64.StdEncoding.EncodeToString([]byte("a signing secret for these tests"))
	return members{"name": name, "delivery": members{"mode": "webhook", "url": callback.URL, "secret": secret}}
}

// withoutSurehook returns options whose URL refuses connections.
func withoutSurehook(t *testing.T) Options {
	return Options{URL: "http://" + testkit.FreeAddr(t), Version: "test"}
}

func TestHandshakeAdvertisesBothEventCapabilities(t *testing.T) {
	eachConnection(t, func(t *testing.T, c *rawClient) {
		response := c.open(withoutSurehook(t), "key")
		expectMember(t, response, "result.capabilities.events", "{}")
		expectMember(t, response, "result.capabilities.extensions", `{"io.modelcontextprotocol/events":{}}`)
		expectMember(t, response, "result.capabilities.tools", "{}")
		expectMember(t, response, "result.instructions", instructions)
		if c.revision == discoverRevision {
			expectMember(t, response, "result.resultType", "complete")
		}
	})
}

func TestEventMethods(t *testing.T) {
	s := newEventSite(t)
	eachConnection(t, func(t *testing.T, c *rawClient) {
		c.open(s.options(), s.key)
		expectMember(t, c.call("events/list", nil), "result.events.#.name", `["order.paid"]`)

		params := subscriptionTo(t, "order.paid")
		created := c.call("events/subscribe", params)
		expectMember(t, created, "result.[resultType,cursor,truncated]", `["complete",null,false]`)
		renewed := c.call("events/subscribe", params)
		expectMember(t, renewed, "result.id", created.Get("result.id").Str)
		expectMember(t, renewed, "result.deliveryStatus.active", "true")

		expectMember(t, c.call("events/unsubscribe", params), "result.resultType", "complete")
		expectMember(t, c.call("events/unsubscribe", params), "error", `{"code":-32023,"message":"no such subscription","data":{"kind":"subscription"}}`)

		params["arguments"] = members{"color": "red"}
		refused := c.call("events/subscribe", params)
		expectMember(t, refused, "error.code", "-32602")
		expectMember(t, refused, "error.message", `unknown argument "color"; this event type takes subject and identity`)
	})
}

func TestPollingAndStreamingAreUnsupportedModes(t *testing.T) {
	eachConnection(t, func(t *testing.T, c *rawClient) {
		c.open(withoutSurehook(t), "key")
		for method, mode := range map[string]string{"events/poll": "poll", "events/stream": "push"} {
			expectMember(t, c.call(method, members{"name": "order.paid"}), "error.[code,data]", `[-32026,{"feature":"deliveryMode","value":"`+mode+`"}]`)
		}
	})
}

func TestEventMethodsWithoutParams(t *testing.T) {
	s := newEventSite(t)
	for _, transport := range []string{"stdio", "http"} {
		for name, params := range map[string]string{"missing": "", "null": `,"params":null`} {
			t.Run(transport+" "+name, func(t *testing.T) {
				// The later revision always has params, for its _meta.
				c := &rawClient{t: t, transport: transport, revision: initializeRevision, capabilities: members{}}
				c.open(s.options(), s.key)
				send := func(method string) gjson.Result {
					return c.exchange(`{"jsonrpc":"2.0","id":"` + method + `","method":"` + method + `"` + params + `}`)
				}
				const refusal = `{"code":-32602,"message":"name is required"}`
				expectMember(t, send("events/list"), "result.events.#.name", `["order.paid"]`)
				expectMember(t, send("events/subscribe"), "error", refusal)
				expectMember(t, send("events/unsubscribe"), "error", refusal)
			})
		}
	}
}

func TestDialectOptionYieldsToAClientThatNamesTheExtension(t *testing.T) {
	s := newEventSite(t)
	sketch := s.options()
	sketch.Dialect = mcpevents.Sketch
	eachConnection(t, func(t *testing.T, c *rawClient) {
		params := subscriptionTo(t, "no.such.type")
		c.open(sketch, s.key)
		expectMember(t, c.call("events/subscribe", params), "error.code", "-32011")

		want := "-32023"
		if c.transport == "http" && c.revision == initializeRevision {
			want = "-32011" // the HTTP server has no sessions, so it forgets initialize
		}
		c.capabilities = namesExtension
		c.open(sketch, s.key)
		expectMember(t, c.call("events/subscribe", params), "error.code", want)
	})
}

func TestEventMethodsForbidAKeyWithoutPermission(t *testing.T) {
	s := newEventSite(t)
	key, err := s.api.CreateKey(t.Context(), client.KeyInput{Platform: true, Permissions: []string{"events:write"}})
	if err != nil {
		t.Fatal(err)
	}
	eachConnection(t, func(t *testing.T, c *rawClient) {
		params := subscriptionTo(t, "order.paid")
		for dialect, code := range map[mcpevents.Dialect]string{mcpevents.SEP: "-32024", mcpevents.Sketch: "-32012"} {
			opt := s.options()
			opt.Dialect = dialect
			c.open(opt, key.Key)
			expectMember(t, c.call("events/list", nil), "error.code", code)
			expectMember(t, c.call("events/subscribe", params), "error.code", code)
			expectMember(t, c.call("events/unsubscribe", params), "error.code", code)
		}
	})
}

func TestUnreachableSurehookIsAnInternalError(t *testing.T) {
	eachConnection(t, func(t *testing.T, c *rawClient) {
		c.open(withoutSurehook(t), "key")
		response := c.call("events/subscribe", subscriptionTo(t, "order.paid"))
		expectMember(t, response, "error.code", "-32603")
		if message := response.Get("error.message").Str; !strings.HasPrefix(message, "unreachable:") {
			t.Errorf("the message is %q, want it to start with unreachable", message)
		}
	})
}

func TestNameHeaderMustMatch(t *testing.T) {
	s := newEventSite(t)
	handler, err := Handler(s.options())
	if err != nil {
		t.Fatal(err)
	}
	const name = "no.such.type" // a request that passes gets NotFound
	encoded := func(text string) string { return "=?base64?" + base64.StdEncoding.EncodeToString([]byte(text)) + "?=" }
	for _, test := range []struct {
		name, header string
		capabilities members
		extraMember  string
		status       int
		code         string
	}{
		{"equal", name, namesExtension, "", http.StatusOK, "-32023"},
		{"different", "order.paid", namesExtension, "", http.StatusBadRequest, "-32020"},
		{"missing", "", namesExtension, "", http.StatusBadRequest, "-32020"},
		{"different without the extension", "order.paid", members{}, "", http.StatusBadRequest, "-32020"},
		{"missing without the extension", "", members{}, "", http.StatusOK, "-32023"},
		{"equal in Base64", encoded(name), namesExtension, "", http.StatusOK, "-32023"},
		{"different in Base64", encoded("order.paid"), namesExtension, "", http.StatusBadRequest, "-32020"},
		{"equal only to an ignored member", "order.paid", namesExtension, `,"Params":{"name":"order.paid"}`, http.StatusBadRequest, "-32020"},
		{"different beside an ignored member", "order.paid", namesExtension, `,"Params":1`, http.StatusBadRequest, "-32020"},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := &rawClient{t: t, revision: discoverRevision, capabilities: test.capabilities}
			for _, method := range []string{"events/subscribe", "events/unsubscribe"} {
				message := c.message(method, subscriptionTo(t, name))
				message = strings.TrimSuffix(message, "}") + test.extraMember + "}"
				w := c.post(handler, s.key, test.header, message)
				if w.Code != test.status {
					t.Errorf("%s: the status is %d, want %d", method, w.Code, test.status)
				}
				response := gjson.Parse(w.Body.String())
				expectMember(t, response, "error.code", test.code)
				expectMember(t, response, "id", gjson.Get(message, "id").Raw)
			}
		})
	}
}
