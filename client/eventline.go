package client

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// eventLine is an event as POST /v1/events takes it. Its fields hide those of Event that
// need not be strings there.
type eventLine struct {
	Event
	ID          json.RawMessage `json:"id"`
	TenantID    json.RawMessage `json:"tenant_id"`
	IdentityID  json.RawMessage `json:"identity_id"`
	Owner       json.RawMessage `json:"owner"`
	Traceparent json.RawMessage `json:"traceparent"`
	WebhookIDs  json.RawMessage `json:"webhook_ids"`
}

func (l *eventLine) event() (Event, error) {
	e := l.Event
	_ = json.Unmarshal(l.Traceparent, &e.Traceparent) // the server also ignores a value that is not a string
	err := cmp.Or(
		parseIdentifier("id", l.ID, &e.ID),
		parseIdentifier("tenant_id", l.TenantID, &e.TenantID),
		parseIdentifier("identity_id", l.IdentityID, &e.IdentityID),
		parseIdentifier("owner", l.Owner, &e.Owner),
		parseWebhookIDs(l.WebhookIDs, &e.WebhookIDs),
	)
	return e, err
}

// parseWebhookIDs refuses null, which encoding/json would read as an event for every subscriber.
func parseWebhookIDs(value json.RawMessage, to *[]string) error {
	switch {
	case value == nil:
	case string(value) == "null":
		return errors.New("webhook_ids must not be null; name the endpoints, or omit the field to reach every subscribed endpoint")
	case json.Unmarshal(value, to) != nil:
		return errors.New("webhook_ids must be an array of strings")
	}
	return nil
}

// parseIdentifier reads a string, or an integer as its decimal text. value is empty or valid JSON.
func parseIdentifier(field string, value json.RawMessage, to *string) error {
	switch text := string(value); {
	case text == "-0":
		*to = "0"
	case strings.Trim(text, "-0123456789") == "":
		*to = text
	case json.Unmarshal(value, to) != nil:
		return fmt.Errorf("%s must be a string, or an integer without a fraction or an exponent", field)
	}
	return nil
}
