package console

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service"
)

// tenantRows is how many endpoints and failures a tenant's page shows. It links to the full lists.
const tenantRows = 10

// tenantPage is one tenant, which need not be registered.
type tenantPage struct {
	adminForm
	Tenant     service.TenantView
	Registered bool
	Endpoints  service.List[endpoint]
	Letters    service.List[letter]
	Usage      usageChart
	Email      service.EmailFailures // for platform sessions only
}

// Title is the tenant's name, uid or ID.
func (p tenantPage) Title() string { return cmp.Or(p.Tenant.Name, p.Tenant.UID, p.Tenant.ID) }

func (v *visit) showPathTenant(status int, form adminForm) error {
	return v.showTenant(v.r.PathValue("id"), status, form)
}

// showTenant shows the tenant with an ID or uid. Submitted fields replace the saved ones.
func (v *visit) showTenant(name string, status int, form adminForm) error {
	p := tenantPage{adminForm: form}
	var err error
	if p.Tenant, p.Registered, err = v.findTenant(name); err != nil {
		return err
	}
	p.Form = tenantForm(p.Tenant)
	maps.Copy(p.Form, form.Form)
	id := p.Tenant.ID
	first := service.Listing{Limit: tenantRows}
	if p.Endpoints, err = v.listEndpoints(service.ListWebhooksRequest{Listing: first, TenantID: id}); err != nil {
		return err
	}
	if p.Letters, err = v.deadLetters(service.ListDeadLettersRequest{Listing: first, TenantID: id}); err != nil {
		return err
	}
	if p.Usage, err = v.tenantUsage(id); err != nil {
		return err
	}
	if v.platform() {
		if p.Email, err = call(v, v.svc.ListEmailFailures, service.EmailFailuresRequest{TenantID: id}); err != nil {
			return err
		}
	}
	return v.showAs(status, "tenant.html", p)
}

// findTenant reads a tenant. For the platform, any unknown name is an unregistered tenant.
// A partner's tenants are all registered.
func (v *visit) findTenant(name string) (tenant service.TenantView, registered bool, err error) {
	tenant, err = call(v, v.svc.GetTenant, service.ByID{ID: name})
	if refused, ok := errors.AsType[*problem](err); ok && refused.Status == http.StatusNotFound && v.platform() {
		return service.TenantView{ID: name}, false, nil
	}
	return tenant, err == nil, err
}

// portalLink creates a link to a tenant's portal, and either follows it or shows it once.
func (v *visit) portalLink() error {
	in := service.PortalLinkInput{TenantID: v.r.PathValue("id")}
	if v.r.PostForm.Get("manage") == "yes" {
		in.Permissions = []string{surehook.PermRead, surehook.PermWebhooksManage}
	}
	link, err := call(v, v.svc.CreatePortalLink, in)
	if err != nil {
		return err
	}
	if v.r.PostForm.Get("open") == "yes" {
		return v.openPortal(link)
	}
	link.MakeAbsolute(v.r.Host, v.r.TLS != nil)
	within := spell(link.ExpiresAt.Time().Sub(v.now()).Round(time.Minute))
	return v.showPathTenant(http.StatusOK, adminForm{Secret: link.URL, Within: within})
}

// openPortal follows a link on the console's own host, because the content security
// policy keeps a form from leading to another.
func (v *visit) openPortal(link service.PortalLink) error {
	target, err := url.Parse(link.URL)
	if err != nil {
		return fmt.Errorf("parsing the portal link: %w", errors.Unwrap(err)) // without the URL, which has the token
	}
	http.Redirect(v.w, v.r, target.RequestURI(), http.StatusSeeOther)
	return nil
}
