package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/profile"
)

// MailQueue turns changes of endpoints' health into messages, and holds those until
// they are sent. Several nodes may use it at once.
type MailQueue interface {
	// ActivateMail makes every node store notices for the given time from now, and deletes
	// rejected messages that are older than keepRejected.
	ActivateMail(ctx context.Context, duration, keepRejected time.Duration) error
	// ComposeMail creates messages from the stored notices. It does a bounded amount of
	// work, and reports whether there may be more.
	ComposeMail(ctx context.Context, policy MailPolicy) (more bool, err error)
	// ClaimMail returns the message that has been due longest, or nil, and hides it from
	// other callers for lease.
	ClaimMail(ctx context.Context, lease time.Duration) (*MailMessage, error)
	// DeleteMail removes a message that was sent, or is no longer wanted.
	DeleteMail(ctx context.Context, id string) error
	// RetryMail makes a message due again after a delay.
	RetryMail(ctx context.Context, id string, delay time.Duration, cause string) error
	// RejectMail keeps a message as a failure, and never sends it.
	RejectMail(ctx context.Context, id, cause string) error
	// MailFailures returns the newest messages whose last attempt failed, without their digests.
	// An empty tenant selects all of them.
	MailFailures(ctx context.Context, tenant string, limit int) ([]*MailMessage, error)
}

// MailPolicy decides when a tenant gets a message, and at which addresses. The operator,
// who owns platform and partner endpoints, counts as one tenant with an empty ID.
type MailPolicy struct {
	Gather time.Duration // the wait for further changes after the first
	// A tenant gets Burst messages at once, and then one per Interval. A disabling may
	// exceed that by one message.
	Burst    int
	Interval time.Duration
	// MaxItems limits the endpoints that a message lists. It counts the rest.
	MaxItems int
	// Recipients returns a tenant's addresses. An unregistered tenant has only its ID.
	Recipients func(*surehook.Tenant) []string
}

// HealthState is an endpoint's health as its owner is told.
type HealthState string

// The states. An endpoint that was never reported counts as recovered.
const (
	Failing   HealthState = "failing"
	Disabled  HealthState = "disabled"
	Recovered HealthState = "recovered"
)

// HealthNotice is one change of an endpoint's health.
type HealthNotice struct {
	State      HealthState   `json:"state"`
	At         time.Time     `json:"at"`
	Since      time.Time     `json:"since,omitzero"` // the first failure
	Code       surehook.Code `json:"code,omitempty"`
	HTTPStatus int           `json:"http_status,omitempty"`
	Reason     string        `json:"reason,omitempty"` // for disabling
}

// Digest is the content of a message. It holds no payload, URL path or credential.
type Digest struct {
	TenantName string              `json:"tenant_name,omitempty"`
	TenantUID  string              `json:"tenant_uid,omitempty"`
	Items      []DigestItem        `json:"items"`  // disablings first
	Counts     map[HealthState]int `json:"counts"` // of all endpoints, listed or not
}

// DigestItem is the news about one endpoint.
type DigestItem struct {
	EndpointID string        `json:"endpoint_id"`
	Host       string        `json:"host"`
	Profile    string        `json:"profile"`
	Enabled    bool          `json:"enabled"`
	Latest     HealthNotice  `json:"latest"`
	Disabling  *HealthNotice `json:"disabling,omitempty"` // since the last message

	// CustomRule is the disabling rule of a custom profile. It is zero if that profile is missing.
	CustomRule profile.DisableRule `json:"custom_rule,omitzero"`

	// These tell endpoints on one host apart. Older versions leave them empty.
	Port        string   `json:"port,omitempty"`
	UID         string   `json:"uid,omitempty"`
	Description string   `json:"description,omitempty"`
	EventTypes  []string `json:"event_types,omitempty"`
}

// MailMessage is a digest for one recipient.
type MailMessage struct {
	ID        string
	Tenant    string
	Recipient string
	Digest    Digest
	CreatedAt time.Time
	Due       time.Time
	Attempts  int
	Rejected  bool
	Error     string // of the last attempt
}
