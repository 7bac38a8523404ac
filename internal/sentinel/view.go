package sentinel

import (
	"cmp"
	"fmt"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/storage"
)

// View is a sentinel as it is shown: without its secret.
type View struct {
	ID             string          `json:"id"`
	Provider       string          `json:"provider"`
	Status         string          `json:"status"`
	Match          []MatchClause   `json:"match"`
	Until          Until           `json:"until"`
	Target         TargetView      `json:"target"`
	Group          string          `json:"group,omitempty"`
	Label          string          `json:"label,omitempty"`
	TenantID       string          `json:"tenant_id,omitempty"` // whose it is; neither: the platform's
	PartnerID      string          `json:"partner_id,omitempty"`
	CreatedTs      int64           `json:"createdTs"` // Unix milliseconds, as all times here
	EventCount     int64           `json:"eventCount"`
	LastEventTs    int64           `json:"lastEventTs,omitempty"`
	LastError      string          `json:"lastError,omitempty"`
	DeliveryStatus *DeliveryStatus `json:"deliveryStatus,omitempty"` // where it was read, and something was queued

	Warnings []string `json:"warnings,omitempty" doc:"Reasons why the sentinel may miss events. Only the response that creates it has them."`

	Subscription *SubscriptionView `json:"subscription,omitempty" doc:"Present if an MCP client created the sentinel with events/subscribe."`
}

// TargetView is where events go. A URL's query may be the receiver's secret, so only
// those who may manage webhooks see it.
type TargetView struct {
	Kind           string `json:"kind"`
	URL            string `json:"url,omitempty"`
	HasSecret      bool   `json:"hasSecret,omitempty"`
	SecretRedacted bool   `json:"secretRedacted,omitempty"`
	SessionID      string `json:"sessionId,omitempty"`
	Urgency        string `json:"urgency,omitempty"`
}

// DeliveryStatus sums up what became of a sentinel's events at its webhook.
type DeliveryStatus struct {
	Active         int64  `json:"active"` // deliveries that are still to be made
	LastDeliveryAt int64  `json:"lastDeliveryAt,omitempty"`
	LastStatus     string `json:"lastStatus"`          // pending, delivered or dead
	LastError      string `json:"lastError,omitempty"` // absent after delivered
	Attempts       int64  `json:"attempts"`            // of the last delivery
	Dead           int64  `json:"dead"`
}

// view shows a sentinel beside its endpoint.
func view(c Caller, ep *surehook.Endpoint) View {
	s := ep.Sentinel
	v := View{ID: ep.ID, Provider: s.Provider, Status: string(ep.SentinelStatus()), Group: s.Group, Label: s.Label, TenantID: ep.Tenant, PartnerID: ep.Partner, EventCount: s.Events, LastError: s.LastError,
		CreatedTs: stamp(ep.CreatedAt), LastEventTs: stamp(s.LastEventAt), Until: Until{Kind: string(s.Until.Kind), MS: stamp(s.Until.At), N: s.Until.Count}}
	for _, c := range s.Match {
		v.Match = append(v.Match, MatchClause{Subject: c.Subject, Types: c.Types})
	}
	if s.Session != "" {
		v.Target = TargetView{Kind: TargetSession, SessionID: s.Session, Urgency: ep.Urgency}
		return v
	}
	v.Subscription = viewSubscription(ep)
	url, _ := credential.Display(ep.URL, nil, c.Manages)
	v.Target = TargetView{Kind: TargetWebhook, URL: url, HasSecret: ep.Secrets.Current != "", SecretRedacted: true}
	return v
}

// The statuses of a delivery, as lists show them.
const (
	deliveryPending   = "pending"
	deliveryDelivered = "delivered"
	deliveryDead      = "dead"
)

func deliveryStatus(d storage.SentinelDelivery) *DeliveryStatus {
	out := &DeliveryStatus{Active: d.Pending, Dead: d.Dead, LastStatus: deliveryPending}
	if d.Last == nil {
		return out
	}
	out.LastDeliveryAt, out.Attempts = stamp(d.Last.CreatedAt), int64(d.Last.Number)
	switch d.Last.Status {
	case surehook.AttemptSucceeded:
		out.LastStatus = deliveryDelivered
		return out
	case surehook.AttemptDead:
		out.LastStatus = deliveryDead
	case surehook.AttemptFailed:
	}
	out.LastError = lastError(d.Last)
	return out
}

// lastError says why an attempt failed, without a URL. For a dead delivery it
// begins with why there are no more attempts.
func lastError(a *surehook.Attempt) string {
	why := cmp.Or(a.Error, string(a.Code))
	if a.HTTPStatus != 0 {
		why = fmt.Sprintf("%s: HTTP %d", a.Code, a.HTTPStatus)
	}
	if a.Status != surehook.AttemptDead {
		return why
	}
	switch a.Code {
	case surehook.ExpiredSentinel, surehook.RemovedSentinel, surehook.CanceledDelivery:
		return string(a.Code)
	case surehook.EventUnavailable, surehook.SentinelFull, surehook.InboxFull, surehook.SessionEnded, surehook.EndpointDisabled:
		return why // the receiver did not end it
	default:
		return DeliveredRejected + ": " + why
	}
}

// DeliveredRejected marks a delivery that has used all its attempts, or was refused permanently.
const DeliveredRejected = "delivered_rejected"

// stamp is a time in Unix milliseconds; the zero time is 0.
func stamp(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}
