package endpoints

import (
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
)

// ScopeWarnings reports a new endpoint that has no tenant, and so receives the events of several.
// Naming a partner, or subscribing only to the server's own events, shows that this is intended.
func ScopeWarnings(in *WebhookInput, ep *surehook.Endpoint) []string {
	wantsTenantEvents := slices.ContainsFunc(ep.EventTypes, func(pattern string) bool {
		return pattern != surehook.TypeDisabled && !surehook.IsOperational(pattern)
	})
	if ep.Tenant != "" || in.PartnerID != "" || !wantsTenantEvents {
		return nil
	}
	whose := "all tenants"
	if ep.Partner != "" {
		whose = "all of the partner's tenants"
	}
	return []string{"This endpoint has no tenant, so it receives the events of " + whose +
		". If it belongs to one customer, delete it and create it with tenant_id (--tenant in the CLI)."}
}

// envelopeWarnings reports that an endpoint's profile replaces the envelope that a request chose.
func envelopeWarnings(chosen string, ep *surehook.Endpoint) []string {
	sent := string(engine.Envelope(ep))
	if chosen == "" || chosen == sent {
		return nil
	}
	return []string{"The profile " + ep.Profile + " replaces the " + chosen + " envelope, so this endpoint receives the " + sent +
		" envelope. To send " + chosen + ", choose another profile."}
}
