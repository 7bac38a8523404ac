package deliveries

import (
	"context"
	"slices"
	"strings"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// RefuseSharedID fails if an ID without a tenant could mean several events.
func RefuseSharedID(ctx context.Context, api *client.Client, tenant, id string) error {
	if tenant != "" {
		return nil
	}
	ev, err := api.Event(ctx, id)
	if err != nil {
		return err
	}
	return sharedIDError(ev, id, ChooseTenant)
}

// ChooseTenant is the hint for an event ID that several tenants use.
const ChooseTenant = "choose one with --tenant"

// RefuseSharedIDAt fails if an ID could mean several events at an endpoint, which may be
// empty. It ignores a failed lookup: the key may lack the permission to read, and the
// command's own request reports an unknown ID.
func RefuseSharedIDAt(ctx context.Context, api *client.Client, endpoint, id, hint string) error {
	if endpoint != "" {
		if w, err := api.Webhook(ctx, endpoint); err != nil || w.TenantID != nil {
			return nil //nolint:nilerr // see above
		}
	}
	ev, err := api.Event(ctx, id)
	if err != nil {
		return nil //nolint:nilerr // see above
	}
	return sharedIDError(ev, id, hint)
}

// sharedIDError names the tenants that use id, if ev is only one of their events.
func sharedIDError(ev client.Event, id, hint string) error {
	// An alias is unique, and an event without a tenant has no other name.
	unique := ev.ID != id || ev.TenantID == ""
	if unique || len(ev.OtherTenants) == 0 {
		return nil
	}
	tenants := append([]string{ev.TenantID}, ev.OtherTenants...)
	slices.Sort(tenants)
	const mostOtherTenants = 20 // that the API lists
	if len(ev.OtherTenants) == mostOtherTenants {
		tenants = append(tenants, "and possibly more")
	}
	return kit.Fail(kit.ExitRefused, hint, "several tenants have an event with this ID: %s", strings.Join(tenants, ", "))
}
