package mcpevents

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/nodetest"
)

func TestForwarderTypesAndLint(t *testing.T) {
	npm(t, installForwarder(t), "run", "check")
}

// Both real clients have a valid token and use server/discover, so they reach none of this.
func TestForwarderLoginAndOlderRevision(t *testing.T) {
	testkit.Program(t, "node")
	node := nodetest.New(t, "")
	node.Args = append(node.Args, "--gh-command", "off")
	node.Start()
	url := serveForwarder(t, node, object{"valid": object{"tenant_id": "acme", "user": "user-17"}})

	const listing = `{"jsonrpc":"2.0","id":1,"method":"events/list"}`
	const handshake = `{"jsonrpc":"2.0","id":1,"method":"initialize",
		"params":{"protocolVersion":"2025-11-25","capabilities":{},"clientInfo":{"name":"test","version":"1"}}}`
	for _, c := range []struct {
		token, request string
		status         int
		text           string
	}{
		{"", listing, http.StatusUnauthorized, "Unauthorized"},
		{"unknown", listing, http.StatusUnauthorized, "Unauthorized"},
		{"valid", listing, http.StatusOK, `"events":[]`},
		{"valid", handshake, http.StatusOK, `"events":{}`},
		{"valid", handshake, http.StatusOK, `"io.modelcontextprotocol/events":{}`},
	} {
		status, body := post(t, url, c.token, c.request)
		if status != c.status || !strings.Contains(body, c.text) {
			t.Errorf("%s with the token %q: got %d %s, want %d with %s", c.request, c.token, status, body, c.status, c.text)
		}
	}
}

func post(t *testing.T, url, token, body string) (int, string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(body))
	check(t, err)
	request.Close = true // Node.js closes an idle connection after five seconds
	request.Header.Set("Authorization", "Bearer "+token)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Accept", "application/json, text/event-stream")
	response, err := http.DefaultClient.Do(request)
	check(t, err)
	reply, err := io.ReadAll(response.Body)
	check(t, err)
	check(t, response.Body.Close())
	return response.StatusCode, string(reply)
}
