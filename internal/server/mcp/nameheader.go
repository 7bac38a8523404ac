package mcp

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"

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
		var request struct {
			ID     json.RawMessage
			Params struct {
				Name string
				Meta mcpevents.RequestMeta `json:"_meta"`
			}
		}
		var read bytes.Buffer
		err := json.NewDecoder(io.TeeReader(io.LimitReader(r.Body, maxMessage), &read)).Decode(&request)
		r.Body = io.NopCloser(io.MultiReader(&read, r.Body))
		name := r.Header.Get("Mcp-Name")
		optional := name == "" && !request.Params.Meta.NamesExtension() // the sketch has no such header
		if err != nil || optional || name == request.Params.Name {
			next.ServeHTTP(w, r) // which also reports a malformed body
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusBadRequest)
		refusal := mcpevents.Error{Code: sdk.CodeHeaderMismatch, Message: "the header Mcp-Name must equal params.name"}
		_ = json.NewEncoder(w).Encode(map[string]any{"jsonrpc": "2.0", "id": request.ID, "error": refusal}) // fails only if the client has left
	})
}
