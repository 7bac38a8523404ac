package mcp

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
)

// eventParams keeps a request's parameters unchanged, because the Surehook server validates them.
type eventParams struct {
	sdk.ParamsBase
	raw json.RawMessage
}

func (p *eventParams) UnmarshalJSON(data []byte) error {
	p.raw = slices.Clone(data)
	return json.Unmarshal(data, &p.ParamsBase)
}

// eventResult is the Surehook server's result, to which the SDK adds _meta.
type eventResult struct {
	sdk.ResultBase
	members map[string]json.RawMessage
}

func (r *eventResult) MarshalJSON() ([]byte, error) {
	all := map[string]any{}
	for name, value := range r.members {
		all[name] = value
	}
	if r.Meta != nil {
		all["_meta"] = r.Meta
	}
	return encode(all)
}

// eventRequestKey passes a request from the middleware to the handler, to which the SDK gives no HTTP headers.
type eventRequestKey struct{}

type eventRequest = sdk.ServerRequest[*eventParams]

// otherModes has the delivery modes that Surehook does not offer, by their methods. "Method not
// found" would tell a client that the whole extension is missing.
var otherModes = map[string]string{"events/poll": "poll", "events/stream": "push"}

// addEvents serves the methods of MCP Events.
func (s *server) addEvents(to *sdk.Server) error {
	to.AddReceivingMiddleware(func(next sdk.MethodHandler) sdk.MethodHandler {
		return func(ctx context.Context, method string, r sdk.Request) (sdk.Result, error) {
			result, err := next(context.WithValue(ctx, eventRequestKey{}, r), method, r)
			if err != nil {
				return nil, err
			}
			return withSketchCapability(result), nil
		}
	})
	methods := []string{mcpevents.MethodList, mcpevents.MethodSubscribe, mcpevents.MethodUnsubscribe}
	for _, method := range slices.AppendSeq(methods, maps.Keys(otherModes)) {
		err := sdk.AddReceivingCustomMethod(to, method, func(ctx context.Context, _ *sdk.ServerSession, _ *eventParams) (*eventResult, error) {
			return s.callEvents(ctx, method, ctx.Value(eventRequestKey{}).(*eventRequest))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *server) callEvents(ctx context.Context, method string, r *eventRequest) (*eventResult, error) {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	defer context.AfterFunc(s.running, cancel)()
	if r.Params == nil {
		r.Params = &eventParams{}
	}
	dialect := s.opt.Dialect
	if named := r.ClientCapabilities(); named != nil && named.Extensions[mcpevents.Extension] != nil {
		dialect = mcpevents.SEP
	}
	if mode, ok := otherModes[method]; ok {
		refusal := mcpevents.UnsupportedMode(mode)
		data, err := json.Marshal(refusal.Data)
		return nil, cmp.Or[error](err, &jsonrpc.Error{Code: int64(dialect.Code(refusal.Code)), Message: refusal.Message, Data: data})
	}
	api, err := s.api(r.Extra)
	if err != nil {
		return nil, err
	}
	response, err := api.CallMCP(ctx, client.MCPCall{Method: method, Params: r.Params.raw, Dialect: string(dialect)})
	if err != nil {
		return nil, &jsonrpc.Error{Code: int64(dialect.Code(codeOf(err))), Message: explain(err).Error()}
	}
	if e := response.Error; e != nil {
		return nil, &jsonrpc.Error{Code: int64(e.Code), Message: e.Message, Data: e.Data}
	}
	result := &eventResult{}
	return result, json.Unmarshal(response.Result, &result.members)
}

// codeOf returns the JSON-RPC code for a failed request to the Surehook server. Clients retry after an internal error.
func codeOf(err error) int {
	if p, ok := errors.AsType[*client.Problem](err); ok {
		switch p.Status {
		case http.StatusUnauthorized, http.StatusForbidden:
			return mcpevents.CodeForbidden
		case http.StatusBadRequest, http.StatusRequestEntityTooLarge:
			return mcpevents.CodeInvalidParams
		}
	}
	return jsonrpc.CodeInternalError
}

// sketchCapabilities adds the sketch's capability, for which the SDK has no field.
type sketchCapabilities struct {
	*sdk.ServerCapabilities
	Events struct{} `json:"events"`
}

func withSketchCapability(result sdk.Result) sdk.Result {
	switch r := result.(type) {
	case *sdk.InitializeResult:
		return &struct {
			*sdk.InitializeResult
			Capabilities sketchCapabilities `json:"capabilities"`
		}{r, sketchCapabilities{ServerCapabilities: r.Capabilities}}
	case *sdk.DiscoverResult:
		return &struct {
			*sdk.DiscoverResult
			Capabilities sketchCapabilities `json:"capabilities"`
		}{r, sketchCapabilities{ServerCapabilities: r.Capabilities}}
	}
	return result
}
