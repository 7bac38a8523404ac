package service

import (
	"slices"
)

// An empty value is usually an unset variable or a query without rows. Treating it
// as absent would widen the operation, so operations that change state refuse empty
// strings and lists in every input that is not listed here.

// mayBeEmpty holds input names, either alone or after an operation ID and a dot.
var mayBeEmpty = []string{
	// Free text.
	"name", "description", "label", "group", "urgency", "username", "password", "prefix",
	// Empty means the start.
	"cursor", "from", "next", "limit", "wait",
	// Empty selects a default that does not change which events are affected.
	"profile", "provider", "secret", "waits_ms", "scopes", "success_statuses",
	// Empty clears the value.
	"featureFlags", "groupName", "sessionIds", "putEventType.requires", "putTenant.partner_id", "preview.subjects",
	// Alternatives: the handler requires one of them and has its own error codes.
	"url", "createSentinel.match", "createSentinel.subject", "createSentinel.prUrl", "createSentinel.sessionId", "createSentinel.routineId",
}

// destructive lists the operations that refuse null as well. Elsewhere null means
// "none", as it does in responses.
var destructive = []string{"erase", "discardDeadLetters"}

// EmptyValueError returns why an operation refuses the value of the named input, or "".
func EmptyValueError(operation, name string, value any) string {
	if operation == "rotateSecret" && value == "" { // a generated secret would lock out the receiver
		return "must not be empty"
	}
	if slices.Contains(mayBeEmpty, name) || slices.Contains(mayBeEmpty, operation+"."+name) {
		return ""
	}
	if list, ok := value.([]any); ok && len(list) == 0 || value == "" {
		return "must not be empty"
	}
	if value == nil && slices.Contains(destructive, operation) {
		return "must not be null"
	}
	return ""
}
