package mcp

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/surehook/surehook/internal/core/wire/mcpevents"
)

// checkNameHeader refuses a subscription whose Mcp-Name differs from its name, because a gateway may
// have authorized the header. The SDK checks Mcp-Method, but Mcp-Name only for the methods that it knows.
func checkNameHeader(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if method := r.Header.Get("Mcp-Method"); method != mcpevents.MethodSubscribe && method != mcpevents.MethodUnsubscribe {
			next.ServeHTTP(w, r)
			return
		}
		request := peekRequest(r)
		if request == nil || nameMatches(r.Header.Get("Mcp-Name"), request.Params) {
			next.ServeHTTP(w, r) // which also reports a malformed body
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusBadRequest)
		refusal := mcpevents.Error{Code: sdk.CodeHeaderMismatch, Message: "the header Mcp-Name must equal params.name"}
		_ = json.NewEncoder(w).Encode(map[string]any{"jsonrpc": "2.0", "id": request.ID.Raw(), "error": refusal}) // fails only if the client has left
	})
}

// peekRequest decodes the body as the SDK will, and leaves it readable. It returns nil for anything but a request.
func peekRequest(r *http.Request) *jsonrpc.Request {
	body, err := io.ReadAll(io.LimitReader(r.Body, maxMessage))
	r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(body), r.Body))
	if err != nil {
		return nil
	}
	message, err := jsonrpc.DecodeMessage(body)
	if err != nil {
		return nil
	}
	request, _ := message.(*jsonrpc.Request)
	return request
}

// nameMatches reads the parameters as the Surehook server will. Any header may be in MCP's Base64 form.
func nameMatches(header string, rawParams json.RawMessage) bool {
	var params struct {
		Name string                `json:"name"`
		Meta mcpevents.RequestMeta `json:"_meta"`
	}
	_ = json.Unmarshal(rawParams, &params) // the server reports a member of the wrong type
	switch header {
	case params.Name, "=?base64?" + base64.StdEncoding.EncodeToString([]byte(params.Name)) + "?=":
		return true
	case "":
		return !params.Meta.NamesExtension() // the sketch has no such header
	}
	return false
}
