package modeltest

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
)

var (
	partners    = []string{"partner-a", "partner-b"}
	apiPrefixes = []string{"/v1", "/api/v1"}
)

// addPrincipal issues an API key, an app token or a portal link, and opens their browser sessions.
func (w *world) addPrincipal(t *tenant) {
	permissions := slices.Concat([]string{"read"}, oneOf(w, nil, []string{"webhooks:manage"}, []string{"webhooks:manage", mailPermission}))
	p := principal{permissions: permissions, tenant: t}
	switch w.random.IntN(5) {
	case 0:
		p.permissions = slices.Concat(permissions, oneOf(w, nil, []string{publishPermission}))
		w.addKey(p, "tenant_id", w.name(t))
	case 1, 2:
		p.tenant = nil
		p.partner = oneOf(w, partners...)
		w.addKey(p, "partner_id", p.partner)
	case 3:
		p.endUser = true
		w.add(p, "portal link", w.openPortal(t, permissions), "/portal")
	default:
		p.endUser = true
		p.permissions = slices.DeleteFunc(permissions, func(name string) bool { return name == mailPermission })
		token := w.admin.call("POST", "/api/v1/auth/app-portal-access/"+w.name(t), `{"readOnly":%t}`, !p.may("webhooks:manage")).Get("token").Str
		w.add(p, "app token", w.bearer(token), "/api/v1")
		w.add(p, "app token's portal", w.signIn("/portal/open", "token", token), "/portal")
	}
}

func (w *world) addKey(p principal, field, scope string) *principal {
	created := w.admin.call("POST", "/v1/keys", `{"name":"k",%q:%q,"permissions":%s}`, field, scope, w.encode(p.permissions))
	p.keyID = created.Get("id").Str
	key := w.add(p, "key", w.bearer(created.Get("key").Str), apiPrefixes...)
	w.add(p, "key's console", w.signIn("/console/login", "key", created.Get("key").Str), "/console")
	return key
}

func (w *world) add(p principal, kind string, c *caller, prefixes ...string) *principal {
	scope := p.partner
	if p.tenant != nil {
		scope = p.tenant.uid
	}
	p.name = fmt.Sprintf("%s %d of %s %v", kind, len(w.principals), scope, p.permissions)
	p.caller = c
	p.prefixes = prefixes
	w.note("issue %s", p.name)
	w.principals = append(w.principals, &p)
	return &p
}

func (w *world) encode(v any) []byte {
	text, err := json.Marshal(v)
	w.check(err)
	return text
}

func (w *world) openPortal(t *tenant, permissions []string) *caller {
	link, err := url.Parse(w.admin.call("POST", "/v1/portal-links", `{"tenant_id":%q,"permissions":%s}`, w.name(t), w.encode(permissions)).Get("url").Str)
	w.check(err)
	return w.signIn("/portal/open", "token", link.Query().Get("token"))
}

// revoke ends one API key, or all app tokens and portal sessions of a tenant.
func (w *world) revoke(t *tenant) {
	key := pick(w, w.principals, func(p *principal) bool { return p.keyID != "" && !p.revoked })
	ends := func(p *principal) bool { return p.endUser && p.tenant == t }
	if key != nil && oneOf(w, true, false) {
		w.note("revoke %s", key.name)
		w.admin.call("DELETE", "/v1/keys/"+key.keyID, "")
		ends = func(p *principal) bool { return p.keyID == key.keyID }
	} else {
		w.note("expire the app tokens of %s", t.uid)
		w.admin.call("POST", "/api/v1/auth/app/"+w.name(t)+"/expire-all", `{}`)
	}
	for _, p := range w.principals {
		p.revoked = p.revoked || ends(p)
	}
	w.endSubscriptions((*subscription).lostAccess)
}
