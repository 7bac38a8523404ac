package accept

import (
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/svixid"
)

// MaxWebhookIDs is the number of endpoints that an event can name.
const MaxWebhookIDs = 20

// checkWebhookIDs refuses an empty list, because its publisher has selected no endpoint, and
// the event would go to all of them.
func checkWebhookIDs(names []string) error {
	switch {
	case names == nil:
		return nil
	case len(names) == 0:
		return surehook.Invalid("webhook_ids", "must not be empty; omit the field to reach every subscribed endpoint")
	case len(names) > MaxWebhookIDs:
		return surehook.Invalid("webhook_ids", fmt.Sprintf("must have at most %d entries", MaxWebhookIDs))
	}
	for i, name := range names {
		if err := svixid.CheckName(fmt.Sprintf("webhook_ids[%d]", i), name); err != nil {
			return err
		}
	}
	return nil
}
