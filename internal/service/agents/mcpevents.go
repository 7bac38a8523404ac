package agents

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/operation"
)

// MCPCall is a JSON-RPC request of MCP Events.
type MCPCall struct {
	Method  string          `json:"method" enum:"events/list,events/subscribe,events/unsubscribe" doc:"The request's method."`
	Params  json.RawMessage `json:"params,omitempty" doc:"The request's params, unchanged."`
	Dialect string          `json:"dialect,omitempty" enum:"sep-3415,sketch" doc:"The dialect of a client that does not name the extension in params._meta. Defaults to sep-3415."`
}

// MCPUser names a user of a company's own MCP server.
type MCPUser struct {
	TenantID string `json:"tenant_id" required:"true" maxLength:"200" doc:"The user's tenant."`
	User     string `json:"user" required:"true" maxLength:"200" doc:"Your stable ID of the user, unique within the tenant."`
}

// ForwardedMCPCall is an MCPCall that a company's own MCP server has authenticated.
type ForwardedMCPCall struct {
	MCPCall
	MCPUser
	MCPAccess
}

// MCPError is the error of a JSON-RPC response.
type MCPError mcpevents.Error

// MCPResponse is a JSON-RPC response without its jsonrpc and id.
type MCPResponse struct {
	Result json.RawMessage `json:"result,omitempty" doc:"The result to return to the MCP client. Absent if there is an error."`
	Error  *MCPError       `json:"error,omitempty" doc:"The error to return to the MCP client."`
}

// CallMCP answers a call of MCP Events with the API key as the subscriber.
func (s *Service) CallMCP(ctx context.Context, c *access.Principal, in MCPCall) (*MCPResponse, error) {
	if err := s.gate.Begin(c, operation.CallMCP, &in); err != nil {
		return nil, err
	}
	return s.answerMCP(ctx, keySubscriber(c), in)
}

// ForwardMCP answers a call of MCP Events with a tenant's user as the subscriber.
func (s *Service) ForwardMCP(ctx context.Context, c *access.Principal, in ForwardedMCPCall) (*MCPResponse, error) {
	if err := s.gate.Begin(c, operation.ForwardMCP, &in); err != nil {
		return nil, err
	}
	who, err := userSubscriber(c, in.MCPUser)
	if err != nil {
		return nil, err
	}
	if err := in.MCPAccess.check(); err != nil {
		return nil, err
	}
	who.access = in.MCPAccess
	if who.account() != c.Account() { // begin has charged the key's own account
		if err := s.gate.LimitTenant(who.account()); err != nil {
			return nil, err
		}
	}
	return s.answerMCP(ctx, who, in.MCPCall)
}

// answerMCP returns an error only if the MCP client did not cause it, or should try again.
func (s *Service) answerMCP(ctx context.Context, who subscriber, call MCPCall) (*MCPResponse, error) {
	params, err := decodeMCPParams(call)
	var result any
	if err == nil {
		result, err = s.runMCP(ctx, who, call.Method, params)
	}
	if refused, ok := errors.AsType[*mcpevents.Error](err); ok {
		return &MCPResponse{Error: &MCPError{Code: params.dialect.Code(refused.Code), Message: refused.Message, Data: refused.Data}}, nil
	}
	if err != nil {
		return nil, err
	}
	encoded, err := json.Marshal(result)
	return &MCPResponse{Result: encoded}, err
}

func (s *Service) runMCP(ctx context.Context, who subscriber, method string, params *mcpParams) (any, error) {
	if err := s.refuseSuspended(ctx, who); err != nil {
		return nil, err
	}
	switch method {
	case mcpevents.MethodList:
		return s.listMCPEvents(ctx, who, params)
	case mcpevents.MethodSubscribe:
		return s.subscribe(ctx, who, params)
	default:
		return s.unsubscribe(ctx, who, params)
	}
}

// mcpResult is part of every result. Clients of revisions before 2026-07-28 ignore it.
type mcpResult struct {
	ResultType string `json:"resultType"`
}

var mcpComplete = mcpResult{ResultType: "complete"}

// EndedSubscriptions is the result of EndMCPSubscriptions.
type EndedSubscriptions struct {
	Ended int `json:"ended" doc:"The number of live subscriptions that were ended."`
}

// EndMCPSubscriptions ends all subscriptions of a tenant's user.
func (s *Service) EndMCPSubscriptions(ctx context.Context, c *access.Principal, in MCPUser) (*EndedSubscriptions, error) {
	if err := s.gate.Begin(c, operation.EndMCPSubscriptions, &in); err != nil {
		return nil, err
	}
	who, err := userSubscriber(c, in)
	if err != nil {
		return nil, err
	}
	if err := s.markRevocation(ctx, who); err != nil {
		return nil, err
	}
	own, err := s.parts.Subscriptions.List(ctx, func(ep *surehook.Endpoint) bool {
		return ep.Tenant == who.Tenant && mcpevents.Of(ep).Subscriber.User == who.User
	})
	if err != nil {
		return nil, err
	}
	ended, err := s.parts.Subscriptions.End(ctx, own, errUserRevoked, who.actor())
	if err != nil {
		return nil, err
	}
	return &EndedSubscriptions{Ended: ended}, nil
}
