package client

import (
	"cmp"
	"encoding/json"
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
}

func (l *eventLine) event() (Event, error) {
	e := l.Event
	_ = json.Unmarshal(l.Traceparent, &e.Traceparent) // the server also ignores a value that is not a string
	err := cmp.Or(
		parseIdentifier("id", l.ID, &e.ID),
		parseIdentifier("tenant_id", l.TenantID, &e.TenantID),
		parseIdentifier("identity_id", l.IdentityID, &e.IdentityID),
		parseIdentifier("owner", l.Owner, &e.Owner),
	)
	return e, err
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
