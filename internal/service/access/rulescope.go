package access

import (
	"github.com/surehook/surehook"
)

// A login rule is part of the server's settings, so no deletion can revoke it.

// RefuseRuleOfTenant fails if a login rule would still give access to a tenant after its deletion.
func (a *Authenticator) RefuseRuleOfTenant(t *surehook.Tenant) error {
	for _, rule := range a.opt.Rules {
		if rule.Tenant != "" && (rule.Tenant == t.ID || rule.Tenant == t.UID) {
			return surehook.Errorf(surehook.Conflict, "a single sign-on rule gives access to this tenant; first remove it from --oidc-rules")
		}
	}
	return nil
}

// RefuseRuleOfPartner is RefuseRuleOfTenant for a partner.
func (a *Authenticator) RefuseRuleOfPartner(id string) error {
	for _, rule := range a.opt.Rules {
		if rule.Partner != "" && rule.Partner == id {
			return surehook.Errorf(surehook.Conflict, "a single sign-on rule gives access to this partner; first remove it from --oidc-rules")
		}
	}
	return nil
}
