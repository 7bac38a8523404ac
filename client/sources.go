package client

import (
	"context"
	"iter"
)

// Source is the status of a broker subscription or an inbound webhook on all nodes.
type Source struct {
	Name          string       `json:"name"`
	Type          string       `json:"type"` // webhook, kafka, rabbitmq or sqs
	TenantID      *string      `json:"tenant_id"`
	State         string       `json:"state"`      // connecting, running, disconnected, blocked or stopped
	LastError     *string      `json:"last_error"` // it remains after the source recovers
	LastErrorAt   *string      `json:"last_error_at"`
	Warning       *string      `json:"warning"`
	Accepted      int64        `json:"accepted"`
	Duplicate     int64        `json:"duplicate"`
	Refused       int64        `json:"refused"`
	Skipped       int64        `json:"skipped"` // the transform returned null
	Lag           *int64       `json:"lag"`     // messages waiting in the broker; nil if unknown
	LastMessageAt *string      `json:"last_message_at"`
	Nodes         []SourceNode `json:"nodes"`
}

// SourceNode is a source's state on one node.
type SourceNode struct {
	Name  *string `json:"name"`
	Here  bool    `json:"here"` // it served the request
	State string  `json:"state"`
}

// SourceRefusal is a message that could not become an event.
type SourceRefusal struct {
	Position  string  `json:"position"`
	Reason    string  `json:"reason"`
	Body      *string `json:"body"`   // the start of the message; nil without the admin permission
	Base64    bool    `json:"base64"` // Body is in base64, because the message is not text
	Truncated bool    `json:"truncated"`
	Size      int64   `json:"size"` // of the whole message
	CreatedAt string  `json:"created_at"`
}

// Sources lists the sources of all nodes, by name. It requires a platform key.
func (c *Client) Sources(ctx context.Context) ([]Source, error) {
	out, err := get[page[Source]](ctx, c, "/v1/sources", nil)
	return out.Items, err
}

// SourceRefusals lists a source's bad messages, newest first. It requires a platform key.
func (c *Client) SourceRefusals(ctx context.Context, name string, p Page) iter.Seq2[SourceRefusal, error] {
	return pages[SourceRefusal](ctx, c, "/v1/sources/"+seg(name)+"/refusals", nil, p)
}
