package migration

import (
	"context"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// The values of ImportWebhooksInput.EmptyEventTypes.
const (
	emptyMeansAll     = "all"
	emptyMeansDisable = "disable"
)

const ambiguousTypes = "must not be empty, which can mean every event or none; add --empty-event-types all or disable (empty_event_types in the API)"

// importColumns are the names that ImportedWebhook.Empty may have.
var importColumns = append(endpointsettings.Names(),
	"tenant_id", "partner_id", "platform", "target", "session_id", "urgency", "previous_secret", "previous_secret_expires_at")

func (b *ImportedWebhook) checkEmpty(emptyEventTypes string) error {
	emptyList := b.EventTypes.Set && !b.EventTypes.Null && len(b.EventTypes.Value) == 0
	if emptyList && emptyEventTypes == "" {
		return surehook.Invalid("event_types", ambiguousTypes)
	}
	if slices.ContainsFunc(b.Empty, func(name string) bool { return !slices.Contains(importColumns, name) }) {
		return surehook.Invalid("empty", "must have only the names of an endpoint's fields")
	}
	return nil
}

// previous ignores an expiry without a secret, which a sender may keep after a rotation.
func (b *ImportedWebhook) previous() (engineparts.PreviousSecret, error) {
	var none engineparts.PreviousSecret
	switch {
	case b.PreviousSecret == "":
		return none, nil
	case b.PreviousSecret == credential.Hidden:
		return none, surehook.Invalid("previous_secret", isPlaceholder)
	case b.PreviousSecretExpiresAt == "":
		return none, surehook.Invalid("previous_secret_expires_at", "is required with previous_secret")
	}
	until, err := parse.Time(b.PreviousSecretExpiresAt)
	if err != nil {
		return none, surehook.Invalid("previous_secret_expires_at", err.Error())
	}
	return engineparts.PreviousSecret{Secret: b.PreviousSecret, Until: until}, nil
}

// lacksTypes reports whether a row has no event types where it could have had some. An update
// without that column says nothing about them.
func (r *importRow) lacksTypes() bool {
	if types := r.in.EventTypes; types.Set && !types.Null {
		return len(types.Value) == 0
	}
	return r.stored == nil || slices.Contains(r.in.Empty, "event_types")
}

// resolveEmptyTypes rewrites a row without event types. Some senders give such an endpoint
// every event and others none, so an import does not guess. Without a sync, an existing
// endpoint keeps its types, and a new one from a file without that column gets all.
func (im *importBatch) resolveEmptyTypes(r *importRow) error {
	r.noTypes = r.lacksTypes()
	switch {
	case !r.noTypes:
	case im.in.EmptyEventTypes == emptyMeansAll:
		r.in.EventTypes = apitypes.Optional[[]string]{Set: true, Value: []string{"*"}}
	case im.in.EmptyEventTypes == emptyMeansDisable:
		r.in.EventTypes = apitypes.Optional[[]string]{}
		r.in.Enabled = new(false)
	case im.in.Sync, r.stored == nil && (r.in.EventTypes.Null || slices.Contains(r.in.Empty, "event_types")):
		return surehook.Invalid("event_types", ambiguousTypes)
	}
	return nil
}

// permitUpdate refuses an update that needs a confirmation which the request lacks.
func (im *importBatch) permitUpdate(r *importRow) error {
	switch {
	case r.stored.Managed:
		return surehook.Errorf(surehook.Conflict, "the endpoint is managed by apply; change it in that file")
	case len(r.oldSecrets) > 0 && !im.in.AllowOldSecrets:
		return surehook.Errorf(surehook.Conflict, "%s; leave it out, give a new one, or add --allow-old-secrets (allow_old_secrets in the API)", r.oldSecrets[0])
	case len(r.plan.Moved) > 0 && !im.in.AllowMovedCredentials:
		return surehook.Errorf(surehook.Conflict, "the stored %s would follow the URL to another host; give the values, remove them with empty cells and --sync, "+
			"or add --allow-moved-credentials (allow_moved_credentials in the API)", strings.Join(r.plan.Moved, ", "))
	}
	return nil
}

// subscriptionWarnings compares each distinct list of patterns with the catalog once.
func (im *importBatch) subscriptionWarnings(ctx context.Context, c *access.Principal, patterns []string) []string {
	key := strings.Join(patterns, ",")
	warnings, known := im.warnings[key]
	if !known {
		warnings = im.s.eventTypes.SubscriptionWarnings(ctx, c, patterns)
		im.warnings[key] = warnings
	}
	return warnings
}
