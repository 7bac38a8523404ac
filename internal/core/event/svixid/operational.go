package svixid

import (
	"strings"

	"github.com/surehook/surehook"
)

// OperationalPrefix turns the name of one of Svix's operational webhooks into an event
// type, which cannot be published and which no wildcard matches.
const OperationalPrefix = surehook.OperationalPrefix + "svix."

// The operational events whose data has Svix's format.
const (
	EndpointCreated  = OperationalPrefix + "endpoint.created"
	EndpointUpdated  = OperationalPrefix + "endpoint.updated"
	EndpointDeleted  = OperationalPrefix + "endpoint.deleted"
	EndpointDisabled = OperationalPrefix + "endpoint.disabled"
	EndpointEnabled  = OperationalPrefix + "endpoint.enabled"
	AttemptExhausted = OperationalPrefix + "message.attempt.exhausted"
	AttemptFailing   = OperationalPrefix + "message.attempt.failing"
	AttemptRecovered = OperationalPrefix + "message.attempt.recovered"
)

// OperationalTypes lists those events.
func OperationalTypes() []string {
	return []string{EndpointCreated, EndpointUpdated, EndpointDeleted, EndpointDisabled, EndpointEnabled, AttemptExhausted, AttemptFailing, AttemptRecovered}
}

// OperationalName returns Svix's name for an event type.
func OperationalName(eventType string) string {
	return strings.TrimPrefix(eventType, OperationalPrefix)
}
