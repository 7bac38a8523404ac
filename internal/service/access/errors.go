package access

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// PermissionError reports a missing permission, or a key whose scope is too narrow.
type PermissionError struct {
	Required, Scope string
	Types           []string // for a caller without an API key, the restricted event types

	capability  string // the capability that an app token lacks
	alternative string // a narrow permission that would also do
	hasCustom   bool   // the key has a custom permission of that name

	admitsPartners bool // a partner key would do, although Scope names only the platform
}

const maxNamedTypes = 10

func (e *PermissionError) Error() string {
	if e.admitsPartners {
		return "this operation requires a platform or partner API key, not a tenant key"
	}
	if e.Scope != "" {
		return "this operation requires a platform API key, not a tenant or partner key"
	}
	if len(e.Types) > 0 {
		names := strings.Join(e.Types[:min(len(e.Types), maxNamedTypes)], ", ")
		if len(e.Types) > maxNamedTypes {
			names += fmt.Sprintf(" and %d more", len(e.Types)-maxNamedTypes)
		}
		return "you do not have access to these event types: " + names + "; select other types by name instead of all events or a prefix"
	}
	if e.capability != "" {
		return "the app token is missing the required capability " + e.capability
	}
	message := "the API key is missing the required permission " + e.Required
	if e.hasCustom {
		return message + "; its " + e.alternative + " is a custom permission, so create a new key to get the built-in one"
	}
	if e.alternative != "" {
		return message + " or " + e.alternative
	}
	return message
}

// RateLimitError refuses a request that has had no effect and can be sent again.
type RateLimitError struct {
	error
	Limit      string // one of LimitNames
	RetryAfter int    // seconds
}

// NewRateLimitError reports that a limit was reached, and how long to wait.
func NewRateLimitError(limit string, wait time.Duration, format string, args ...any) error {
	seconds := max(int(math.Ceil(wait.Seconds())), 1)
	return &RateLimitError{fmt.Errorf("%s; try again in %d s", fmt.Sprintf(format, args...), seconds), limit, seconds}
}
