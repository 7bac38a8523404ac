package service

import (
	"slices"

	"github.com/surehook/surehook/internal/service/operation"
)

// An empty value is usually an unset variable or a query without rows. Treating it
// as absent would widen the operation, so operations that change state refuse empty
// strings and lists in every input that is not listed here.

// mayBeEmpty names the inputs that every operation accepts empty. An operation can add its own.
var mayBeEmpty = []string{
	// Free text.
	"name", "description", "label", "group", "urgency", "username", "password", "prefix",
	// Empty means the start.
	"cursor", "from", "next", "limit", "wait",
	// Empty selects a default that does not change which events are affected.
	"profile", "provider", "secret", "waits_ms", "scopes", "success_statuses",
	// Empty clears the value.
	"featureFlags", "groupName", "sessionIds",
	// Alternatives: the handler requires one of them and has its own error codes.
	"url",
}

// EmptyValueError returns why an operation refuses the value of the named input, or "".
// Null means "none", as it does in responses, unless the operation refuses it.
func EmptyValueError(op *operation.Spec, name string, value any) string {
	const empty = "must not be empty"
	if op.RefusesEmptyText && value == "" {
		return empty
	}
	if slices.Contains(mayBeEmpty, name) || slices.Contains(op.MayBeEmpty, name) {
		return ""
	}
	switch value := value.(type) {
	case nil:
		if op.RefusesNull {
			return "must not be null"
		}
	case string:
		if value == "" {
			return empty
		}
	case []any:
		if len(value) == 0 {
			return empty
		}
	}
	return ""
}
