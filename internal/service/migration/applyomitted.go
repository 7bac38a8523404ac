package migration

import (
	"fmt"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
)

// AppliedWebhook is the whole description of an endpoint.
type AppliedWebhook struct {
	endpoints.WebhookInput
	Clear []string `json:"clear,omitempty" maxItems:"100" doc:"The settings that are omitted on purpose: event_types, subjects, identity_ids, filter, transform or envelope. Otherwise an entry is refused if it omits one, and an existing endpoint would then receive more."`
}

func (in *AppliedWebhook) checkClear() error {
	return apitypes.CheckClear(in.Clear, "event_types", "subjects", "identity_ids", "filter", "transform", "envelope")
}

// refuseWidening refuses an update that removes a restriction only because the entry omits it.
// Keeping the restriction instead would leave the server different from the file.
func (in *AppliedWebhook) refuseWidening(stored, updated *surehook.Endpoint) error {
	given := map[string]bool{"event_types": in.EventTypes.Pointer() != nil, "envelope": in.Envelope != ""}
	kept := endpoints.Restrictions(updated)
	var errs accept.FieldErrors
	for _, name := range endpoints.Restrictions(stored) {
		if !given[name] && !slices.Contains(kept, name) && !slices.Contains(in.Clear, name) {
			errs.Refuse(name, fmt.Sprintf("is omitted, but the endpoint has this setting and would receive more without it; give it again, or add clear: [%s] to remove it", name))
		}
	}
	return errs.Err()
}
