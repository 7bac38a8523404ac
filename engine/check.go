package engine

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/internal/core/credential"
	"github.com/surehook/surehook/internal/core/egress"
)

const maskedValue = "contains the placeholder " + credential.Hidden + ": give the real value, or omit the field to keep it"

func checkHeaders(h map[string]string) error {
	if len(h) > 20 {
		return surehook.Invalid("headers", "must have at most 20 entries")
	}
	seen := make(map[string]string, len(h))
	for _, name := range slices.Sorted(maps.Keys(h)) {
		value, lower := h[name], strings.ToLower(name)
		switch {
		case len(name) > 100 || !egress.ValidHeader(name, ""):
			return surehook.Invalid("headers", "a header name is invalid: use up to 100 letters, digits and hyphens, without spaces or a colon")
		case len(value) > 8<<10:
			return surehook.Invalid("headers", "the value of "+name+" is longer than 8 KiB")
		case !egress.ValidHeader(name, value):
			return surehook.Invalid("headers", "the value of "+name+" contains a line break or another control character")
		case value == credential.Hidden:
			return surehook.Invalid("headers."+name, maskedValue)
		case request.ReservedHeader(name) && !request.SvixOnlyHeader(name): // checkSvixSettings knows the profile
			return surehook.Invalid("headers."+name, "is a reserved header; remove it")
		case seen[lower] != "":
			return surehook.Invalid("headers."+name, "duplicates "+seen[lower]+" (header names are case-insensitive); keep one")
		}
		seen[lower] = name
	}
	return nil
}

// checkFilters refuses an empty list, which would otherwise match every event.
func checkFilters(subjects, identities *[]string) error {
	const message = "must not be empty; use nil for no filter"
	switch {
	case subjects != nil && emptyList(*subjects):
		return surehook.Invalid("subjects", message)
	case identities != nil && emptyList(*identities):
		return surehook.Invalid("identity_ids", message)
	}
	return nil
}

func emptyList(list []string) bool { return list != nil && len(list) == 0 }

func checkLimits(l surehook.Limits) error {
	switch {
	case len(l.Waits) > 100 || slices.ContainsFunc(l.Waits, func(d time.Duration) bool { return d < time.Millisecond || d > 24*time.Hour }):
		return surehook.Invalid("limits.waits_ms", "must be at most 100 retry delays, each from 1 ms to 24 h")
	case l.Attempts < 0 || l.Attempts > 100:
		return surehook.Invalid("limits.attempts", "must be 1 to 100")
	case l.Timeout != 0 && (l.Timeout < 100*time.Millisecond || l.Timeout > time.Minute):
		return surehook.Invalid("limits.timeout_ms", "must be 100 to 60000")
	case l.Rate != 0 && !(l.Rate >= 0.001 && l.Rate <= 100_000): // NaN as well
		return surehook.Invalid("limits.rate_per_second", "must be 0.001 to 100000, or 0 for no limit")
	case l.MaxWait != 0 && (l.MaxWait < time.Millisecond || l.MaxWait > 24*time.Hour):
		return surehook.Invalid("limits.max_wait", "must be 1 ms to 24 h")
	case l.Concurrency < 0 || l.Concurrency > 256:
		return surehook.Invalid("limits.concurrency", "must be 1 to 256")
	}
	return nil
}

func checkSuccessStatuses(ep *surehook.Endpoint) error {
	switch {
	case len(ep.SuccessStatuses) > 0 && ep.Pulled():
		return surehook.Invalid("success_statuses", notForPull)
	case len(ep.SuccessStatuses) > 20:
		return surehook.Invalid("success_statuses", "must have at most 20 entries")
	}
	if i := slices.IndexFunc(ep.SuccessStatuses, func(status int) bool { return status < 200 || status > 599 }); i >= 0 {
		return surehook.Invalid(fmt.Sprintf("success_statuses[%d]", i), "must be an HTTP status from 200 to 599")
	}
	return nil
}
