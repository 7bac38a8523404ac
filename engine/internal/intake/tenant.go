package intake

import (
	"context"

	"github.com/surehook/surehook"
)

// TenantCheck refuses the events of one request whose tenant was probably forgotten.
type TenantCheck struct {
	appender *Appender
	reload   sharedCheck
}

// NewTenantCheck returns a check for one request.
func (ap *Appender) NewTenantCheck() TenantCheck { return TenantCheck{appender: ap} }

// Check returns an InvalidRequest error for an event without a tenant that would reach nobody,
// although a customer subscribes to its type. The event must have passed Rules.Address.
func (c *TenantCheck) Check(ctx context.Context, ev *surehook.Event) error {
	if ev.Tenant != "" || ev.Platform || !c.appender.missesCustomers(ev) {
		return nil
	}
	// Another node may just have created an endpoint that the event reaches.
	if err := c.reload.run(ctx, c.appender.Config.Reload); err != nil {
		return err
	}
	if !c.appender.missesCustomers(ev) {
		return nil
	}
	const cause = "is required, because customers subscribe to this type and the event would reach nobody: "
	if _, isCloudEvent := ev.CloudEvent(); isCloudEvent {
		return surehook.Invalid("tenantid", cause+"name the customer, or set the attribute platform to true if it belongs to none")
	}
	return surehook.Invalid("tenant_id", cause+"name the customer (--tenant), or set platform to true (--platform) if it belongs to none")
}

func (ap *Appender) missesCustomers(ev *surehook.Event) bool {
	if !ap.Index.CustomerSubscribes(ev.Type) {
		return false
	}
	ap.Rules.settle(ev) // a filter can read these fields
	matched, _ := ap.Index.Match(ev)
	reached, _ := ap.Expressions.Select(append(matched, ap.Index.MatchDisabled(ev)...), ev)
	return len(reached) == 0
}
