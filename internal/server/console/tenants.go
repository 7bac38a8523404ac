package console

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service"
)

func (s *site) tenantRoutes() {
	s.page("GET", "/tenants", (*visit).tenants)
	s.page("POST", "/tenants", (*visit).saveTenant)
	s.page("GET", "/tenants/{id}", func(v *visit) error { return v.showPathTenant(http.StatusOK, adminForm{}) })
	s.page("POST", "/tenants/{id}/delete", func(v *visit) error { return v.remove(v.svc.DeleteTenant, v.showPathTenant, "/tenants?done=deleted") })
	s.page("POST", "/tenants/{id}/offboard", (*visit).offboardTenant)
	s.page("POST", "/tenants/{id}/portal", (*visit).portalLink)
}

// tenantsPage lists registered tenants, and then the unregistered tenants that have endpoints.
type tenantsPage struct {
	adminPage[service.TenantView]
	Unregistered     []string
	MoreUnregistered string
}

func (v *visit) tenants() error {
	if id := v.query("change"); id != "" { // the address of the edit form in earlier releases
		return v.redirect(tenantPath(id) + "#settings")
	}
	return v.showTenants(http.StatusOK, adminForm{})
}

func (v *visit) showTenants(status int, form adminForm) error {
	var p tenantsPage
	p.adminForm = form
	p.Query = only(v.r.URL.Query(), "search", "show")
	show := choice(p.Query.Get("show"))
	if show != "" && show != "registered" && show != "unregistered" {
		return surehook.Invalid("show", "must be registered or unregistered")
	}
	search := p.Query.Get("search")
	if show != "unregistered" {
		found, err := call(v, v.svc.ListTenants, service.ListTenantsRequest{Listing: v.listing(rows), Search: search})
		if err != nil {
			return err
		}
		p.List = found
		p.More = more(tenantFilter(search, "registered"), found.Next)
	}
	if show == "unregistered" || show == "" && v.platform() {
		found, err := call(v, v.svc.ListUnregisteredTenants, service.UnregisteredTenantsRequest{Search: search, After: v.query("after"), Limit: rows})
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
	return v.showAs(status, "tenants.html", p)
}

func tenantFilter(search, show string) url.Values {
	return only(url.Values{"search": {search}, "show": {show}}, "search", "show")
}

// tenantForm returns the fields of a tenant's forms, each also as old_NAME.
func tenantForm(t service.TenantView) url.Values {
	form := url.Values{}
	for name, value := range map[string]string{
		"id":             t.ID,
		"name":           inert(t.Name),
		"partner_id":     string(t.PartnerID),
		"events_days":    blankIfZero(t.EventsDays),
		"text_bytes":     blankIfZero(t.TextBytes),
		"metadata":       metadataText(t.Metadata),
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
func tenantChange(form url.Values, name string) service.Optional[string] {
	if !form.Has(name) {
		return service.Optional[string]{}
	}
	switch value := strings.TrimSpace(form.Get(name)); value {
	case form.Get("old_" + name):
		return service.Optional[string]{}
	case "":
		return null[string]()
	default:
		return set(value)
	}
}

func blankIfZero(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}

// tenantNumber is tenantChange for a whole number of some unit.
func tenantNumber(form url.Values, name, unit string) (service.Optional[int], error) {
	return parseChange(tenantChange(form, name), func(text string) (service.Optional[int], error) {
		n, err := strconv.Atoi(text)
		if err != nil {
			return service.Optional[int]{}, refusedForm(map[string]string{name: "must be a whole number of " + unit})
		}
		return set(n), nil
	})
}

func readTenantForm(form url.Values) (in service.UpdateTenantRequest, err error) {
	if in.ByID, err = formID(form); err != nil {
		return in, err
	}
	in.Body.Name = tenantChange(form, "name")
	in.Body.PartnerID = tenantChange(form, "partner_id")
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
	if in.Body.ContactEmails, err = parseChange(readField(form, "contact_emails").change(), parseContacts); err != nil {
		return in, err
	}
	in.Body.Metadata, err = parseChange(readField(form, "metadata").change(), parseMetadata)
	return in, err
}

func parseContacts(text string) (service.Optional[[]string], error) { return set(split(text)), nil }

// saveTenant receives the form that adds a tenant, and the forms on a tenant's page.
func (v *visit) saveTenant() error {
	show := v.showTenants
	if id := v.r.PostForm.Get("old_id"); id != "" {
		show = func(status int, form adminForm) error { return v.showTenant(id, status, form) }
	}
	in, err := readTenantForm(v.r.PostForm)
	if err != nil {
		return v.showRefused(show, err)
	}
	saved, err := call(v, v.svc.UpdateTenant, in)
	if err != nil {
		return v.showRefused(show, err)
	}
	return v.redirect(tenantPath(saved.ID) + "?done=saved")
}

// offboardTenant offboards the tenant in the path if the form confirms it.
func (v *visit) offboardTenant() error {
	if !v.sure() {
		return v.showPathTenant(http.StatusBadRequest, adminForm{Unsure: true})
	}
	ended, err := call(v, v.svc.OffboardTenant, v.byID())
	if err != nil {
		return err
	}
	return v.redirect(tenantPath(ended.TenantID) + "?done=offboarded")
}
