package request

import (
	"cmp"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire"
)

// Recipe returns the recipe of the request that Rebuild returned for an attempt, by the profile
// that the attempt had. For a batch, it is the recipe of a batch with only this event.
func Recipe(a *surehook.Attempt, ev *surehook.Event, sent *surehook.SentRequest, format *surehook.ProfileDefinition) *wire.Recipe {
	flags, _, fields, _ := parseRecord(a)
	e := recordedEndpoint(a, flags, &fields)
	e.ProfileDefinition = format
	if flags&flagTenantScope != 0 {
		e.Tenant = ev.Tenant
	}
	r := describe(e)
	req := wire.Request{Type: sent.EventType, Tenant: ev.Tenant, AttemptID: wire.AttemptUUID(a.ID), Number: a.Number}
	req.ID, _ = r.eventID(ev)
	for _, h := range sent.Headers {
		if h.Name == r.profile.IDHeader {
			req.ID = cmp.Or(sent.SingleID, h.Value)
		}
	}
	return wire.NewBuilder(e, &r.profile, "").Recipe(&req)
}
