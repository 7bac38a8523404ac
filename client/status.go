package client

import "context"

// Status says whether Surehook works, and how the deliveries that the key sees do.
// Problems, Sources, Nodes and FreeDiskBytes are only for a platform key.
type Status struct {
	Healthy  bool   `json:"healthy"` // failing receivers do not change it
	Summary  string `json:"summary"` // the verdict as a sentence
	Problems []struct {
		Code       string  `json:"code"` // see ServerProblem
		Cause      string  `json:"cause"`
		Remedy     string  `json:"remedy"`
		Source     *string `json:"source"`
		Node       *string `json:"node"` // nil for the node that responded
		RunbookURL string  `json:"runbook_url"`
	} `json:"problems"`

	Pause *Pause `json:"pause,omitempty"` // nil unless the installation is paused

	// Deliveries is nil if a problem keeps the store from counting them.
	Deliveries *DeliverySummary `json:"deliveries,omitempty"`

	Sources []struct {
		Name  string `json:"name"`
		Type  string `json:"type"`
		State string `json:"state"` // see Source
		Lag   *int64 `json:"lag"`   // waiting messages; nil if unknown

		Warning *string `json:"warning"` // such as why an outbox source is not reading yet
	} `json:"sources"`
	Nodes         []Node `json:"nodes"`
	FreeDiskBytes *int64 `json:"free_disk_bytes"` // nil on PostgreSQL
}

// DeliverySummary is the part of Status that describes the receivers' side.
type DeliverySummary struct {
	Webhooks struct {
		Healthy  int64 `json:"healthy"`
		Unproven int64 `json:"unproven"` // enabled, with no delivery yet
		Degraded int64 `json:"degraded"`
		Failing  int64 `json:"failing"`
		Paused   int64 `json:"paused"`
		Held     int64 `json:"held"` // its tenant or partner is suspended
		Disabled int64 `json:"disabled"`
	} `json:"webhooks"`
	Pending     int64 `json:"pending"`
	DeadLetters int64 `json:"dead_letters"`

	// Delay is the time from accepting an event to its receiver's response, for the newest
	// events' first attempts that succeeded. It is nil if there are none.
	Delay *struct {
		Deliveries int     `json:"deliveries"` // the size of the sample
		P50MS      float64 `json:"p50_ms"`
		P95MS      float64 `json:"p95_ms"`
		LatestAt   *string `json:"latest_at"`
	} `json:"delay,omitempty"`

	// NeedsAttention has up to five endpoints, with the largest backlog first.
	NeedsAttention []struct {
		WebhookID      string  `json:"webhook_id"`
		TenantID       *string `json:"tenant_id"`
		URL            string  `json:"url"`
		State          string  `json:"state"` // failing, degraded, disabled, paused, held or delayed
		DisabledReason *string `json:"disabled_reason"`
		Pending        int     `json:"pending"`                // up to 10,000
		MorePending    bool    `json:"more_pending,omitempty"` // that count was capped
		LastError      *string `json:"last_error"`
		LastHTTPStatus int     `json:"last_http_status,omitempty"`
		FailingSince   *string `json:"failing_since"`
		LastSuccessAt  *string `json:"last_success_at"`
	} `json:"needs_attention"`
	MoreNeedAttention bool `json:"more_need_attention"`
}

// Status returns the server's verdict on itself. An unhealthy server is not an error, even
// if its database is unreachable. A server of 1.2.0 or earlier responds with 404.
func (c *Client) Status(ctx context.Context) (Status, error) {
	return get[Status](ctx, c, "/v1/status", nil)
}
