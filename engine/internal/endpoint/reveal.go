package endpoint

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// Reveal returns the secret or public key of an endpoint whose profile is profiles.Revealable.
// It refuses a secret from an earlier profile, which may have promised never to show it again.
func (h *History) Reveal(ctx context.Context, ep *surehook.Endpoint) (string, error) {
	switch {
	case ep.Pulled():
		return "", surehook.Errorf(surehook.Conflict, "a pull endpoint has no signing secret")
	case ep.Sentinel != nil, !profiles.Revealable(ep.Profile):
		return "", surehook.Errorf(surehook.Forbidden, "this endpoint's secret is never shown again")
	}
	if err := h.checkSetUnderProfile(ctx, ep.ID); err != nil {
		return "", err
	}
	latest, err := h.Store.Endpoint(ctx, ep.ID)
	if err != nil {
		return "", err
	}
	if latest.Secrets.Current != ep.Secrets.Current { // the check may have been about the newer secret
		return "", surehook.Errorf(surehook.Conflict, "the secret has just changed; try again")
	}
	raw, err := h.Keys.Open(seal.SecretTable, seal.CurrentColumn, ep.ID, ep.Secrets.Current)
	if err != nil {
		return "", errUndecryptable(err)
	}
	if p := profiles.Of(ep); p.TextSecret() {
		return string(raw), nil
	}
	return VerificationKey(ep, raw)
}

// checkSetUnderProfile fails if an endpoint's profile has changed since its latest rotation. It reads
// the audit log, which earlier releases write too. Secrets.Readable cannot hold this fact, because it
// would open the secret to every key that can switch the endpoint to the svix profile.
func (h *History) checkSetUnderProfile(ctx context.Context, id string) error {
	page := surehook.Page{Limit: historyPage}
	for {
		entries, err := h.Store.AuditOf(ctx, id, page)
		if err != nil {
			return err
		}
		for _, entry := range entries {
			if entry.Action == ActionRotate {
				return nil
			}
			if changesProfile(entry.Details) {
				return surehook.Errorf(surehook.Forbidden, "the endpoint's profile has changed; rotate the secret to get one that can be read back")
			}
			page.Cursor = entry.Key
		}
		if len(entries) < page.Limit {
			return nil
		}
	}
}

// changesProfile reads the result of auditDetails.
func changesProfile(details string) bool {
	var update struct {
		Changed []string `json:"changed"`
	}
	return json.Unmarshal([]byte(details), &update) == nil && slices.Contains(update.Changed, "profile")
}
