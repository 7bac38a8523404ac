package client

import (
	"context"
	"net/http"
	"time"
)

// Overview is how the endpoints that the key sees do, and what waits.
type Overview struct {
	Webhooks struct {
		Healthy  int64 `json:"healthy"`  // enabled, and the last attempt succeeded, or there was none
		Degraded int64 `json:"degraded"` // enabled, and the last attempt failed, but fewer than four in a row
		Failing  int64 `json:"failing"`  // enabled, and at least four attempts in a row failed
		Paused   int64 `json:"paused"`   // enabled, and nothing is sent
		Held     int64 `json:"held"`     // enabled, and its tenant or partner is suspended
		Disabled int64 `json:"disabled"` // nothing is queued
	} `json:"webhooks"`
	Pending     int64 `json:"pending"`
	DeadLetters int64 `json:"dead_letters"`
}

// Overview sums up the endpoints that the key sees.
func (c *Client) Overview(ctx context.Context) (Overview, error) {
	return get[Overview](ctx, c, "/v1/overview", nil)
}

// AllStats sums the attempts of all endpoints that the key sees.
func (c *Client) AllStats(ctx context.Context, since, until time.Time, step time.Duration) ([]StatsBucket, error) {
	out, err := get[page[StatsBucket]](ctx, c, "/v1/stats", window(since, until, step))
	return out.Items, err
}

// TenantStats sums the attempts of a tenant's endpoints.
func (c *Client) TenantStats(ctx context.Context, tenant string, since, until time.Time, step time.Duration) ([]StatsBucket, error) {
	query := window(since, until, step)
	query.Set("tenant_id", tenant)
	out, err := get[page[StatsBucket]](ctx, c, "/v1/stats", query)
	return out.Items, err
}

// System is what runs, and what its lanes hold. Lanes are those of the node that
// answered, the rest is the whole store's.
type System struct {
	Version        string  `json:"version"`
	Go             string  `json:"go"`
	Platform       string  `json:"platform"`
	Store          string  `json:"store"`
	StartedAt      *string `json:"started_at"`
	Nodes          int64   `json:"nodes"`
	LostNodes      int64   `json:"lost_nodes"` // gone without a word; their deliveries wait for the end of a lease
	UndispatchedAt *string `json:"oldest_undispatched_at"`
	Pending        struct {
		Owned       int64   `json:"owned"`
		Due         int64   `json:"due"`
		Waiting     int64   `json:"waiting"`
		Held        int64   `json:"held"`
		OldestDueAt *string `json:"oldest_due_at"`
	} `json:"pending"`
	Lanes struct {
		Lanes            int   `json:"lanes"`
		Queued           int   `json:"queued"`
		Bytes            int64 `json:"bytes"`
		InFlight         int   `json:"in_flight"`
		Backlog          int   `json:"backlog"` // outcomes that wait to be recorded
		BreakersOpen     int   `json:"breakers_open"`
		BreakersHalfOpen int   `json:"breakers_half_open"`
	} `json:"lanes"`
}

// System tells what runs.
func (c *Client) System(ctx context.Context) (System, error) {
	return get[System](ctx, c, "/v1/system", nil)
}

// Node is a server that shares the store.
type Node struct {
	Name      string  `json:"name"`
	Here      bool    `json:"here"`     // it has answered
	Delivers  bool    `json:"delivers"` // or it has an API alone
	Lost      bool    `json:"lost"`     // gone without a word
	StartedAt *string `json:"started_at"`
}

// Nodes lists the servers that share the store, the oldest first.
func (c *Client) Nodes(ctx context.Context) ([]Node, error) {
	out, err := get[page[Node]](ctx, c, "/v1/nodes", nil)
	return out.Items, err
}

// ServerProblem is a current failure that needs the operator.
type ServerProblem struct {
	// Code is paused, disk_full, store_failing, no_delivering_node, email_failing, source_failing, refusals_at_risk, outbox_rows_refused, enqueued_events_refused,
	// job_failing, clock_untrusted, endpoint_damaged, settings_differ, deliveries_stalled, secret_unavailable, resolver_unreachable, proxy_unreachable, destination_unknown or profile_missing.
	Code    string  `json:"code"`
	Message string  `json:"message"`
	Source  *string `json:"source"` // the source's name, for source_failing, refusals_at_risk and outbox_rows_refused

	// RunbookURL is the runbook's section on the code. It is empty if the server is older than 1.2.0.
	RunbookURL string `json:"runbook_url"`
}

// Problems lists the problems that the responding node sees. A healthy server has none.
func (c *Client) Problems(ctx context.Context) ([]ServerProblem, error) {
	out, err := get[page[ServerProblem]](ctx, c, "/v1/problems", nil)
	return out.Items, err
}

// Lanes gives the endpoints that the node that answers is busy with, at most 20.
func (c *Client) Lanes(ctx context.Context) ([]Lane, error) {
	out, err := get[page[Lane]](ctx, c, "/v1/lanes", nil)
	return out.Items, err
}

// Lane is where an endpoint's lane stands on the node that answered.
type Lane struct {
	WebhookID string  `json:"webhook_id"`
	Here      bool    `json:"here"` // the node has a lane for the endpoint; Lanes leaves it out
	Queued    int     `json:"queued"`
	InFlight  int     `json:"in_flight"`
	Breaker   string  `json:"breaker"` // closed, open or half_open
	OpenSince *string `json:"open_since"`
	OpenUntil *string `json:"open_until"`
	Held      bool    `json:"held"` // the webhook's tenant or partner is suspended

	ConcurrencyLimit    int     `json:"concurrency_limit"` // current limit on this node; 0: it is not sending to the endpoint
	AdaptiveConcurrency bool    `json:"adaptive_concurrency"`
	WaitingReason       *string `json:"waiting_reason"` // why this node is not sending due deliveries
}

// Lane tells where a webhook's lane stands.
func (c *Client) Lane(ctx context.Context, webhook string) (Lane, error) {
	return get[Lane](ctx, c, "/v1/webhooks/"+seg(webhook)+"/lane", nil)
}

// CheckedURL is what would become of a URL.
type CheckedURL struct {
	Allowed bool   `json:"allowed"`
	URL     string `json:"url"`    // as it would be kept
	Reason  string `json:"reason"` // why not
}

// CheckURL judges a URL as when a webhook is made. Nothing is sent there.
func (c *Client) CheckURL(ctx context.Context, url string) (CheckedURL, error) {
	return send[CheckedURL](ctx, c, http.MethodPost, "/v1/check-url", map[string]string{"url": url})
}

// PortalLinkInput asks for a link into a tenant's portal.
type PortalLinkInput struct {
	TenantID    string   `json:"tenant_id"`
	ExpiresIn   int      `json:"expires_in,omitempty"` // seconds; 0: 300
	Permissions []string `json:"permissions,omitzero"`
	Theme       string   `json:"theme,omitempty"`      // light, dark or system (default)
	Layout      string   `json:"layout,omitempty"`     // standalone (default) or embedded
	ReturnURL   string   `json:"return_url,omitempty"` // a page of your application to link back to

	// DisabledFeatures are any of transforms, authentication, destinations, formats, limits and operational_events.
	DisabledFeatures []string `json:"disabled_features,omitempty"`

	// Page is the page that the link opens, such as /endpoints/ID or /events/ID. The default is the overview.
	Page string `json:"page,omitempty"`
}

// PortalLink works once, and is shown this once.
type PortalLink struct {
	URL       string `json:"url"`
	ExpiresAt string `json:"expires_at"`

	// Warnings lists probable mistakes in the request. It is a pointer so that PortalLink stays comparable.
	Warnings *[]string `json:"warnings,omitempty"`
}

// CreatePortalLink makes a link into a tenant's portal.
func (c *Client) CreatePortalLink(ctx context.Context, in PortalLinkInput) (PortalLink, error) {
	return send[PortalLink](ctx, c, http.MethodPost, "/v1/portal-links", in)
}
