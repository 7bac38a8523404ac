package tenants

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/layout"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/status"
	"github.com/surehook/surehook/internal/service/tenants"
)

// tenantsPage lists registered tenants, and then the unregistered tenants that have endpoints.
type tenantsPage struct {
	tables.Page[tenants.TenantView]
	Unregistered     []string
	MoreUnregistered string
	Health           map[string]status.TenantActivity // by ID
	Troubled         bool                             // the page loads the tenants that are worst off
}

func list(v *session.Visit) error {
	if v.Query("show") == "troubled" {
		return showTroubled(v)
	}
	return showTenants(v, http.StatusOK, forms.State{})
}

func showTenants(v *session.Visit, httpStatus int, form forms.State) error {
	var p tenantsPage
	p.State = form
	p.Query = forms.Only(v.R.URL.Query(), "search", "show")
	show := forms.Choice(p.Query.Get("show"))
	if show != "" && show != "registered" && show != "unregistered" {
		return surehook.Invalid("show", "must be registered or unregistered")
	}
	search := p.Query.Get("search")
	if show != "unregistered" {
		found, err := session.Call(v, v.Service.Tenants.ListTenants, tenants.ListTenantsRequest{Listing: v.Listing(tables.Rows), Search: search})
		if err != nil {
			return err
		}
		p.List = found
		p.More = tables.More(tenantFilter(search, "registered"), found.Next)
	}
	if show == "unregistered" || show == "" && v.Platform() {
		found, err := session.Call(v, v.Service.Tenants.ListUnregisteredTenants, tenants.UnregisteredTenantsRequest{Search: search, After: v.Query("after"), Limit: tables.Rows})
		if err != nil {
			return err
		}
		p.Unregistered = found.Items
		if found.Next != "" {
			next := tenantFilter(search, "unregistered")
			next.Set("after", found.Next)
			p.MoreUnregistered = "?" + next.Encode()
		}
	}
	if err := p.loadHealth(v); err != nil {
		return err
	}
	p.Troubled = len(p.Query) == 0 && v.Query("cursor") == "" && len(p.Health) > 0
	return v.ShowAs(httpStatus, "tenants.html", p)
}

func tenantFilter(search, show string) url.Values {
	return forms.Only(url.Values{"search": {search}, "show": {show}}, "search", "show")
}

// tenantForm returns the fields of a tenant's forms, each also as old_NAME.
func tenantForm(t tenants.TenantView) url.Values {
	form := url.Values{}
	for name, value := range map[string]string{
		"id":             t.ID,
		"name":           format.Inert(t.Name),
		"partner_id":     string(t.PartnerID),
		"events_days":    blankIfZero(t.EventsDays),
		"text_bytes":     blankIfZero(t.TextBytes),
		"metadata":       forms.MetadataText(t.Metadata),
		"contact_emails": strings.Join(t.ContactEmails, "\n"),
	} {
		form.Set(name, value)
		form.Set("old_"+name, value)
	}
	for _, f := range quotaFields {
		form.Set(f.name, f.text(t.Quota))
		form.Set("old_"+f.name, f.text(t.Quota))
	}
	return form
}

// tenantChange returns a field of the tenant form, which is unset if the field still has
// the value that the form was opened with.
func tenantChange(form url.Values, name string) apitypes.Optional[string] {
	if !form.Has(name) {
		return apitypes.Optional[string]{}
	}
	switch value := strings.TrimSpace(form.Get(name)); value {
	case form.Get("old_" + name):
		return apitypes.Optional[string]{}
	case "":
		return forms.Null[string]()
	default:
		return forms.Set(value)
	}
}

func blankIfZero(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}

// tenantNumber is tenantChange for a whole number of some unit. An emptied field selects the default.
func tenantNumber(form url.Values, name, unit string) (apitypes.Optional[int], error) {
	change := tenantChange(form, name)
	if change.Null {
		return forms.Set(0), nil
	}
	return forms.ParseChange(change, func(text string) (apitypes.Optional[int], error) {
		n, err := strconv.Atoi(text)
		if err != nil {
			return apitypes.Optional[int]{}, forms.Refused(map[string]string{name: "must be a whole number of " + unit})
		}
		return forms.Set(n), nil
	})
}

func readTenantForm(form url.Values) (in tenants.UpdateTenantRequest, err error) {
	in.ID = form.Get("id")
	if in.ID == "" || in.ID != form.Get("old_id") { // an existing tenant can have an ID that the form refuses
		if in.ByID, err = forms.ID(form); err != nil {
			return in, err
		}
	}
	in.Create = form.Get("old_id") == ""
	in.Body.Name = tenantChange(form, "name")
	in.Body.PartnerID = tenantChange(form, "partner_id")
	if in.Body.PartnerID.Null {
		in.Body.Clear = []string{"partner_id"}
	}
	in.Body.Status = strings.TrimSpace(form.Get("status"))
	if in.Body.Quota, err = readQuota(form); err != nil {
		return in, err
	}
	if in.Body.EventsDays, err = tenantNumber(form, "events_days", "days"); err != nil {
		return in, err
	}
	if in.Body.TextBytes, err = tenantNumber(form, "text_bytes", "bytes"); err != nil {
		return in, err
	}
	if in.Body.ContactEmails, err = forms.ParseChange(forms.ReadField(form, "contact_emails").Change(), parseContacts); err != nil {
		return in, err
	}
	in.Body.Metadata, err = forms.ParseChange(forms.ReadField(form, "metadata").Change(), forms.ParseMetadata)
	return in, err
}

func parseContacts(text string) (apitypes.Optional[[]string], error) {
	return forms.Set(forms.Split(text)), nil
}

// saveTenant receives the form that adds a tenant, and the forms on a tenant's page.
func saveTenant(v *session.Visit) error {
	show := showTenants
	if id := v.R.PostForm.Get("old_id"); id != "" {
		show = func(v *session.Visit, status int, form forms.State) error { return showTenant(v, id, status, form) }
	}
	in, err := readTenantForm(v.R.PostForm)
	if err != nil {
		return tables.ShowRefused(v, show, err)
	}
	saved, err := session.Call(v, v.Service.Tenants.UpdateTenant, in)
	if err != nil {
		return tables.ShowRefused(v, show, err)
	}
	return v.Redirect(layout.TenantPath(saved.ID) + "?done=saved")
}

// offboardTenant offboards the tenant in the path if the form confirms it.
func offboardTenant(v *session.Visit) error {
	if !v.Confirmed() {
		return showPathTenant(v, http.StatusBadRequest, forms.State{Unsure: true})
	}
	ended, err := session.Call(v, v.Service.Tenants.OffboardTenant, v.ByID())
	if err != nil {
		return err
	}
	return v.Redirect(layout.TenantPath(ended.TenantID) + "?done=offboarded")
}
