package tenants

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/charts"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/layout"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/usage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/service/signin"
	"github.com/surehook/surehook/internal/service/status"
	"github.com/surehook/surehook/internal/service/tenants"
)

// tenantRows is how many endpoints and failures a tenant's page shows. It links to the full lists.
const tenantRows = 10

// tenantPage is one tenant, which need not be registered.
type tenantPage struct {
	forms.State
	Tenant     tenants.TenantView
	Registered bool
	Endpoints  paging.List[display.EndpointRow]
	Letters    paging.List[display.DeadLetter]
	Usage      charts.Usage
	Report     charts.Report
	Email      status.EmailFailures // for platform sessions only
	EraseFrom  string               // where an unfinished erasure continues
}

// Title is the tenant's name, uid or ID.
func (p tenantPage) Title() string { return cmp.Or(p.Tenant.Name, p.Tenant.UID, p.Tenant.ID) }

// createdLink is a portal link on its way from the form to the tenant's page.
type createdLink struct {
	URL       string
	ExpiresAt time.Time
}

// show responds with a tenant's page, and with the portal link that its form created, until that expires.
func show(v *session.Visit) error {
	if v.Query("show") == "skipped" {
		return showSkipped(v, parse.TenantSegment(v.R.PathValue("id")))
	}
	var link createdLink
	v.ReadSecret(&link)
	var form forms.State
	if left := link.ExpiresAt.Sub(v.Now()); left > 0 {
		form.Secret = link.URL
		form.Within = format.Duration(max(left.Round(time.Minute), time.Minute))
	}
	return showPathTenant(v, http.StatusOK, form)
}

// showPathTenant shows the tenant whose ID or uid is in the path. Changed fields replace the saved ones.
func showPathTenant(v *session.Visit, httpStatus int, form forms.State) error {
	p := tenantPage{EraseFrom: form.Form.Get("next")}
	var err error
	if p.Tenant, p.Registered, err = findTenant(v, parse.TenantSegment(v.R.PathValue("id"))); err != nil {
		return err
	}
	p.State = form.Editing(storedFields(p.Tenant))
	id := p.Tenant.ID
	first := paging.Listing{Limit: tenantRows}
	if p.Endpoints, err = display.ListEndpointRows(v, endpoints.ListWebhooksRequest{Listing: first, TenantID: id}); err != nil {
		return err
	}
	if p.Letters, err = display.ListDeadLetters(v, history.ListDeadLettersRequest{Listing: first, TenantID: id}); err != nil {
		return err
	}
	if p.Usage, err = usage.OfTenant(v, id); err != nil {
		return err
	}
	if p.Report, err = usage.ReportOf(v, id, layout.TenantPath(id)); err != nil {
		return err
	}
	if v.Platform() {
		if p.Email, err = session.Call(v, v.Service.Status.ListEmailFailures, status.EmailFailuresRequest{TenantID: id}); err != nil {
			return err
		}
	}
	return v.ShowAs(httpStatus, "tenant.html", p)
}

// findTenant reads a tenant. For the platform, any unknown name is an unregistered tenant.
// A partner's tenants are all registered.
func findTenant(v *session.Visit, name string) (tenant tenants.TenantView, registered bool, err error) {
	tenant, err = session.Call(v, v.Service.Tenants.GetTenant, apitypes.ByID{ID: name})
	if refused, ok := errors.AsType[*forms.Problem](err); ok && refused.Status == http.StatusNotFound && v.Platform() {
		return tenants.TenantView{ID: name}, false, nil
	}
	return tenant, err == nil, err
}

// portalLink creates a link to a tenant's portal, and either follows it or leads to the page that shows it.
func portalLink(v *session.Visit) error {
	in := signin.PortalLinkInput{TenantID: parse.TenantSegment(v.R.PathValue("id"))}
	if v.R.PostForm.Get("manage") == "yes" {
		in.Permissions = []string{surehook.PermRead, surehook.PermWebhooksManage}
	}
	for _, name := range v.R.PostForm["disabled_features"] {
		in.DisabledFeatures = append(in.DisabledFeatures, access.Feature(name))
	}
	link, err := session.Call(v, v.Service.SignIn.CreatePortalLink, in)
	if err != nil {
		return err
	}
	if v.R.PostForm.Get("open") == "yes" {
		return openPortal(v, link)
	}
	link.MakeAbsolute(v.R.Host, v.R.TLS != nil)
	return v.RedirectWithSecret(layout.TenantPath(in.TenantID), nil, createdLink{URL: link.URL, ExpiresAt: link.ExpiresAt.Time()})
}

// openPortal follows a link on the console's own host, because the content security
// policy keeps a form from leading to another.
func openPortal(v *session.Visit, link signin.PortalLink) error {
	target, err := url.Parse(link.URL)
	if err != nil {
		return fmt.Errorf("parsing the portal link: %w", errors.Unwrap(err)) // without the URL, which has the token
	}
	http.Redirect(v.W, v.R, target.RequestURI(), http.StatusSeeOther)
	return nil
}
