package migration

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// listAbsent reports the selected tenants' endpoints that no row names. Only the CLI can tell,
// because the server sees one batch at a time.
func (im *webhookImport) listAbsent(ctx context.Context) error {
	if len(im.tenants) == 0 {
		return im.listAbsentOf(ctx, "")
	}
	for _, tenant := range slices.Compact(slices.Sorted(slices.Values(im.tenants))) {
		if err := im.listAbsentOf(ctx, tenant); err != nil {
			return err
		}
	}
	return nil
}

// listAbsentOf takes a tenant as the file spells it, or "" for all.
func (im *webhookImport) listAbsentOf(ctx context.Context, tenant string) error {
	for w, err := range im.api.Webhooks(ctx, client.WebhookFilter{TenantID: tenant, Page: client.Page{Limit: importBatchRows}}) {
		if err != nil {
			return fmt.Errorf("listing the endpoints that are not in the file: %w", err)
		}
		if !im.isAbsent(&w, cmp.Or(tenant, kit.Deref(w.TenantID))) {
			continue
		}
		result := client.WebhookImportResult{Action: importAbsent, ID: w.ID, TenantID: kit.Deref(w.TenantID), PartnerID: kit.Deref(w.PartnerID),
			DisabledReason: kit.Deref(w.DisabledReason)}
		if err := im.report.addAbsent(importedRow{WebhookImportResult: result, UID: w.UID}); err != nil {
			return err
		}
	}
	return nil
}

func (im *webhookImport) isAbsent(w *client.Webhook, tenant string) bool {
	switch {
	case im.accepted[w.ID]:
		return false
	case w.Managed, w.SessionID != nil: // no import describes these
		return false
	case w.Scope == "platform" && !im.survey.HasPlatform():
		return false
	}
	// A refused row has no ID, but its endpoint has not left the file.
	partner := kit.Deref(w.PartnerID)
	return !im.survey.Has(tenant, partner, w.UID) && !im.survey.Has(tenant, partner, w.ID)
}

func (r *importReport) addAbsent(row importedRow) error {
	r.absent++
	if r.c.JSON {
		return r.c.Out.Value(row)
	}
	state := "still enabled"
	if row.DisabledReason != "" {
		state = "disabled"
	}
	r.say("not in the file: %s (%s, uid %s), %s", row.ID, kit.Printable(row.owner()), cmp.Or(row.UID, "none"), state)
	return nil
}

func (r *importReport) printAbsent() {
	if r.absent == 0 {
		return
	}
	r.say("%s not in the file. An import deletes nothing: use surehook endpoints delete ID.", kit.Plural(r.absent, "endpoint is", "endpoints are"))
	if r.refused > 0 {
		r.say("  Fix the refused rows first, because they may name some of these.")
	}
}
