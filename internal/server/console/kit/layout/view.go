package layout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/theme"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/status"
)

// Shows reports whether the menu links to an optional section.
func (v View) Shows(section string) bool {
	return v.Used[section] || v.Section() == section
}

// Allows reports whether the session may use a feature that a portal link can turn off.
func (v View) Allows(f access.Feature) bool { return v.Caller != nil && v.Caller.Allows(f) }

// Look is how a portal link asks to be shown. It is part of every path after the
// tenant's tag, so each tab or frame keeps its own, even after the session has ended.
type Look struct {
	Scheme   string // "light" or "dark"; empty follows the browser
	Embedded bool
}

// Suffix is the look's part of a path. taggedPath parses it.
func (l Look) Suffix() string {
	var suffix string
	if l.Scheme != "" {
		suffix = "-" + l.Scheme
	}
	if l.Embedded {
		suffix += "-embedded"
	}
	return suffix
}

// ReturnName names the return URL's target in a link.
func (v View) ReturnName() string {
	if v.Theme.Name != theme.DefaultName {
		return v.Theme.Name
	}
	return "the application"
}

// View is what a template sees.
type View struct {
	Prefix  string // the path of the public URL
	Base    string // the start of links: root, and in the portal the tenant's tag
	Portal  bool
	Theme   theme.Theme
	HasLogo bool
	Look    Look
	Return  string // the portal link's return URL
	Version string
	Path    string
	Form    string // the CSRF token that each form includes
	Key     *storage.APIKey
	Live    bool // the request has a session
	Posted  bool // the page is the response to a form of the portal
	Done    string
	Data    any

	Caller *access.Principal // nil without a session
	Pause  *status.PauseView // nil unless the installation is paused

	Root string          // Prefix, then "/console" or "/portal"
	Used map[string]bool // the optional sections that the menu links to

	TenantLabels map[string]string // labels by ID
}

// Section returns the menu section that the page belongs to.
func (v View) Section() string {
	section, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(v.Path, v.Root), "/"), "/")
	return section
}

// Static returns the URL of a static file.
func (v View) Static(name string) string {
	return v.Root + "/static/" + name + "?v=" + versions[name]
}

// May reports whether the session's key has a permission.
func (v View) May(perm string) bool { return v.Key != nil && slices.Contains(v.Key.Permissions, perm) }

// Platform reports whether the session sees all tenants and partners.
func (v View) Platform() bool { return v.Key != nil && v.Key.Tenant == "" && v.Key.Partner == "" }

// Admin reports whether the session may administer the platform.
func (v View) Admin() bool { return v.Platform() && v.May(surehook.PermAdmin) }

// EditsCatalog reports whether the session may change event types.
func (v View) EditsCatalog() bool { return v.allowed(operation.PutEventType) }

// OpensPortals reports whether the session may create portal links.
func (v View) OpensPortals() bool { return v.allowed(operation.CreatePortalLink) }

// EditsEndpoints reports whether the session may create, change and delete endpoints.
func (v View) EditsEndpoints() bool { return v.allowed(operation.UpdateWebhook) }

// EditsExpressions reports whether the session may change filters and transforms.
func (v View) EditsExpressions() bool { return v.allowed(operation.UpdateExpressions) }

// RotatesSecrets reports whether the session may rotate signing secrets.
func (v View) RotatesSecrets() bool { return v.allowed(operation.RotateSecret) }

// Reveals reports whether the session may read the signing secrets of a profile's endpoints.
func (v View) Reveals(profile string) bool {
	return v.Caller != nil && v.Caller.RevealsSecrets(profile)
}

// Replays reports whether the session may send events again.
func (v View) Replays() bool { return v.allowed(operation.Replay) }

// CancelsDeliveries reports whether the session may cancel pending deliveries.
func (v View) CancelsDeliveries() bool { return v.allowed(operation.CancelDeliveries) }

// Tests reports whether the session may test an endpoint. The test of an untested one also enables it.
func (v View) Tests(untested bool) bool {
	if untested && !v.EditsEndpoints() {
		return false
	}
	return v.allowed(operation.TestWebhook)
}

func (v View) allowed(op *operation.Spec) bool {
	return v.Key != nil && access.KeyAllows(v.Key, op)
}

// Manage reports whether the session has all of webhooks:manage. An app token can have only parts of it.
func (v View) Manage() bool { return v.May(surehook.PermWebhooksManage) }

// Supplier names the party that tenants must ask for anything that the portal lacks.
func (v View) Supplier() string {
	if v.Theme.Name == theme.DefaultName {
		return "the platform"
	}
	return v.Theme.Name
}

// With returns a copy of the view with other data, for a part of the page.
func (v View) With(data any) View {
	v.Data = data
	return v
}

// tenantRef is a tenant as another page mentions it.
type tenantRef struct {
	ID    string
	Label string // its name or uid; empty if it has neither
	Link  string // empty if the session cannot open its page
}

// Name is the best short name of the tenant.
func (t tenantRef) Name() string { return cmp.Or(t.Label, t.ID) }

// Tenant describes the tenant with an ID of any string type. It has a label only if
// the page lists it in TenantIDs.
func (v View) Tenant(id any) tenantRef {
	t := tenantRef{ID: fmt.Sprint(id)}
	t.Label = v.TenantLabels[t.ID]
	if v.Portal || v.Key.Tenant != "" {
		return t
	}
	t.Link = v.Base + TenantPath(t.ID)
	return t
}

// TenantPath returns the path of a tenant's page.
func TenantPath(id string) string { return "/tenants/" + format.Segment(id) }
