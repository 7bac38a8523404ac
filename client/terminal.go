package client

import (
	"context"
	"errors"
	"net/http"
)

// terminalEvent holds the attributes of a structured CloudEvent. Only CloudEvents can be terminal.
type terminalEvent struct {
	SpecVersion string   `json:"specversion"`
	Source      string   `json:"source"`
	ID          string   `json:"id"`
	Type        string   `json:"type"`
	Terminal    bool     `json:"terminal"`
	Subject     string   `json:"subject,omitempty"`
	Subjects    []string `json:"subjects,omitempty"`
	Time        string   `json:"time,omitempty"`
	TenantID    string   `json:"tenantid,omitempty"`
	Platform    bool     `json:"platform,omitempty"`
	IdentityID  string   `json:"identityid,omitempty"`
	Owner       string   `json:"owner,omitempty"`
	DeliverAt   string   `json:"deliverat,omitempty"`
}

// PublishTerminal stores the last event about e's first subject. It ends the sentinels
// that watch that subject until it is terminal, unless it is scheduled. The event is
// published as a CloudEvent with the source "surehook".
func (c *Client) PublishTerminal(ctx context.Context, e Event) (Receipt, error) {
	if err := e.checkPublishable(); err != nil {
		return Receipt{}, err
	}
	if len(e.Headers) > 0 && e.CreatedAt == "" {
		return Receipt{}, errors.New("a terminal event cannot have headers, because it is published as a CloudEvent")
	}
	if e.WebhookIDs != nil {
		return Receipt{}, errors.New("a terminal event cannot have webhook_ids, because it is published as a CloudEvent")
	}
	attributes := terminalEvent{
		SpecVersion: "1.0", Source: "surehook", Terminal: true,
		ID: e.ID, Type: e.Type, Time: e.OccurredAt, DeliverAt: e.DeliverAt,
		TenantID: e.TenantID, Platform: e.Platform, IdentityID: e.IdentityID, Owner: e.Owner,
	}
	if attributes.ID == "" {
		attributes.ID = newID()
	}
	if len(e.Subjects) > 0 {
		attributes.Subject = e.Subjects[0]
		attributes.Subjects = e.Subjects[1:]
	}
	body, err := withData(attributes, e.Data)
	if err != nil {
		return Receipt{}, err
	}
	r := request{method: http.MethodPost, path: "/v1/events", body: body, contentType: "application/cloudevents+json", repeat: true}
	return c.publishOne(ctx, attributes.ID, r)
}
