// Package mcpevents has the vocabulary of MCP Events in its two dialects, and the form in which
// a sentinel stores a subscription. See docs/adr/0047-mcp-events.md.
package mcpevents

import (
	"fmt"

	"github.com/surehook/surehook"
)

// Extension is the protocol's name among the capabilities of a client or a server.
const Extension = "io.modelcontextprotocol/events"

// The methods of the webhook mode.
const (
	MethodList        = "events/list"
	MethodSubscribe   = "events/subscribe"
	MethodUnsubscribe = "events/unsubscribe"
)

// Dialect is a revision of the protocol.
type Dialect string

// The dialects.
const (
	SEP    Dialect = "sep-3415"
	Sketch Dialect = "sketch" // the design that preceded the SEP
)

// RequestMeta is the _meta of a request's params.
type RequestMeta struct {
	Capabilities struct {
		Extensions map[string]any `json:"extensions"`
	} `json:"io.modelcontextprotocol/clientCapabilities"`
}

// NamesExtension reports whether the client has declared that it follows the SEP.
func (m RequestMeta) NamesExtension() bool { return m.Capabilities.Extensions[Extension] != nil }

// The JSON-RPC error codes, as the SEP numbers them.
const (
	CodeInvalidParams     = -32602
	CodeTemporary         = -32603 // JSON-RPC's internal error, after which clients retry
	CodeNotFound          = -32023
	CodeForbidden         = -32024
	CodeResourceExhausted = -32025
	CodeUnsupported       = -32026
	CodeCallback          = -32027
)

var sketchCodes = map[int]int{
	CodeNotFound:          -32011,
	CodeForbidden:         -32012,
	CodeResourceExhausted: -32013,
	CodeUnsupported:       -32014,
	CodeCallback:          -32015,
}

// Code translates one of the SEP's error codes.
func (d Dialect) Code(code int) int {
	if older, ok := sketchCodes[code]; ok && d == Sketch {
		return older
	}
	return code
}

// Error is a JSON-RPC error for the MCP client. Clients give up after most of them, so a
// temporary failure must have CodeTemporary, or be an ordinary error.
type Error struct {
	Code    int            `json:"code" doc:"The JSON-RPC error code."`
	Message string         `json:"message" doc:"The cause, for people."`
	Data    map[string]any `json:"data,omitempty" doc:"The details that the protocol defines for the code."`
}

func (e *Error) Error() string { return e.Message }

// Invalid refuses a call's parameters.
func Invalid(format string, args ...any) *Error {
	return &Error{Code: CodeInvalidParams, Message: fmt.Sprintf(format, args...)}
}

// Forbidden reports that the caller lacks access, or has lost it.
func Forbidden(message string) *Error { return &Error{Code: CodeForbidden, Message: message} }

// NoEvent reports a type that does not exist for the caller.
func NoEvent() *Error {
	return &Error{Code: CodeNotFound, Message: "no such event type is available; see events/list", Data: map[string]any{"kind": "event"}}
}

// NoSubscription reports a subscription that does not exist, or has expired.
func NoSubscription() *Error {
	return &Error{Code: CodeNotFound, Message: "no such subscription", Data: map[string]any{"kind": "subscription"}}
}

// UnsupportedMode refuses a delivery mode other than webhook.
func UnsupportedMode(mode string) *Error {
	return &Error{Code: CodeUnsupported, Message: "delivery.mode must be webhook", Data: map[string]any{"feature": "deliveryMode", "value": mode}}
}

// SchemaChanged reports that a type's payloadSchema has changed in a way that can break a subscriber.
func SchemaChanged() *Error {
	return &Error{Code: CodeUnsupported, Message: "the event type's schema has changed; call events/list, and subscribe again",
		Data: map[string]any{"feature": "payloadSchema", "reason": "schema_changed"}}
}

// Exhausted reports that a limit was reached.
func Exhausted(limit string, maximum int, message string) *Error {
	return &Error{Code: CodeResourceExhausted, Message: message, Data: map[string]any{"limit": limit, "max": maximum}}
}

// Reason returns the category of a failed request, which is all that a client may learn of it.
func Reason(code surehook.Code, status int) string {
	switch {
	case code == surehook.Timeout:
		return "timeout"
	case code == surehook.TLS:
		return "tls_error"
	case status >= 500:
		return "http_5xx"
	case status >= 300, code == surehook.PayloadTooLarge: // the protocol has no category for redirects
		return "http_4xx"
	}
	return "connection_refused"
}
