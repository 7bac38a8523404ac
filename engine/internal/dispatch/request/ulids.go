package request

import (
	"crypto/sha256"
	"strings"

	"github.com/oklog/ulid/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
)

// eventID returns an event's ID as the route sends it, and whether it was derived from an
// ID that the profile does not allow.
func (r *Route) eventID(ev *surehook.Event) (id string, derived bool) {
	if r.Profile == mcpevents.ProfileSEP {
		return mcpevents.MessageID(r.ID, ev), true
	}
	id = r.id(ev.WebhookID(r.Scope()))
	if !r.profile.BareIDs || r.verbatimIDs || isULID(id) {
		return id, false
	}
	return derivedULID(ev), true
}

// id removes the prefix of a generated ID, if the profile's IDs are bare ULIDs.
func (r *Route) id(id string) string {
	if !r.profile.BareIDs {
		return id
	}
	for _, prefix := range [...]string{"evt_", "dlv_"} {
		if bare, ok := strings.CutPrefix(id, prefix); ok && isULID(bare) {
			return bare
		}
	}
	return id
}

func isULID(id string) bool {
	_, err := ulid.ParseStrict(id)
	return err == nil
}

// derivedULID depends only on fields that never change, and on no key, so that every node
// computes the same value for as long as the event is kept. Receivers deduplicate on it:
// never change the formula.
func derivedULID(ev *surehook.Event) string {
	var id ulid.ULID
	ms := uint64(max(ev.OccurredAt.UnixMilli(), 0))
	_ = id.SetTime(min(ms, ulid.MaxTime())) // it fails only above MaxTime
	sum := sha256.Sum256([]byte(ev.Tenant + "\x00" + ev.ID))
	copy(id[6:], sum[:])
	return id.String()
}
