package deliveries

import (
	"fmt"
	"strings"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// LeftOutReasons describes the undelivered events that a replay cannot send, or returns "".
func LeftOutReasons(l client.LeftOut) string {
	var parts []string
	for _, r := range []struct {
		n      int
		reason string
	}{
		{l.NotSubscribed, "that the endpoint no longer subscribes to"},
		{l.Filtered, "that its filter now rejects"},
		{l.Unavailable, "erased or past the replay window"},
	} {
		if r.n > 0 {
			parts = append(parts, fmt.Sprintf("%s %s", kit.Plural(r.n, "event", "events"), r.reason))
		}
	}
	return strings.Join(parts, "; ")
}

// failIfLeftOut fails a replay that has not queued every undelivered event that it selected.
func failIfLeftOut(l client.LeftOut) error {
	reasons := LeftOutReasons(l)
	if reasons == "" {
		return nil
	}
	hint := "to send them, restore the endpoint's subscription or filter and repeat the command; to drop failed deliveries, use surehook dead-letters discard"
	if l.NotSubscribed+l.Filtered == 0 {
		hint = "they cannot be sent; to drop their failed deliveries, use surehook dead-letters discard"
	}
	return kit.Fail(kit.ExitFailed, hint, "the replay left out %s", reasons)
}
