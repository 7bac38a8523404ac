package tenants

import (
	"strconv"
	"strings"

	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/layout"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/tenants"
)

// storedFields returns a tenant as the fields of the forms on its page.
func storedFields(t tenants.TenantView) map[string]string {
	fields := map[string]string{
		"name":           forms.Line(t.Name),
		"partner_id":     string(t.PartnerID),
		"events_days":    blankIfZero(t.EventsDays),
		"text_bytes":     blankIfZero(t.TextBytes),
		"metadata":       forms.MetadataText(t.Metadata),
		"contact_emails": strings.Join(t.ContactEmails, "\n"),
		"status":         t.Status,
	}
	for _, f := range quotaFields {
		fields[f.name] = f.text(t.Quota)
	}
	return fields
}

func blankIfZero(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}

// readNumber reads a whole number of some unit, if it was changed. An emptied field selects the default.
func readNumber(edit forms.Edit, name, unit string) (apitypes.Optional[int], error) {
	change := edit.Change(name)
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

// readPatch returns the fields that the user changed.
func readPatch(edit forms.Edit) (in tenants.TenantPatch, err error) {
	in.Name = edit.Change("name")
	in.PartnerID = edit.Change("partner_id")
	if in.PartnerID.Null {
		in.Clear = []string{"partner_id"}
	}
	in.Status = edit.Change("status").Value
	if in.Quota, err = readQuota(edit); err != nil {
		return in, err
	}
	if in.EventsDays, err = readNumber(edit, "events_days", "days"); err != nil {
		return in, err
	}
	if in.TextBytes, err = readNumber(edit, "text_bytes", "bytes"); err != nil {
		return in, err
	}
	if in.ContactEmails, err = forms.ParseChange(edit.Change("contact_emails"), parseContacts); err != nil {
		return in, err
	}
	in.Metadata, err = forms.ParseChange(edit.Change("metadata"), forms.ParseMetadata)
	return in, err
}

func parseContacts(text string) (apitypes.Optional[[]string], error) {
	return forms.Set(forms.Split(text)), nil
}

func addTenant(v *session.Visit) error {
	id, err := forms.ID(v.R.PostForm)
	if err != nil {
		return tables.ShowRefused(v, showTenants, err)
	}
	return saveTenant(v, tenants.UpdateTenantRequest{ByID: id, Create: true}, forms.NewEdit(v.R.PostForm, nil), showTenants)
}

// editTenant receives the forms on a tenant's page. Saving one registers an unregistered tenant.
func editTenant(v *session.Visit) error {
	t, registered, err := findTenant(v, parse.TenantSegment(v.R.PathValue("id")))
	if err != nil {
		return err
	}
	edit := forms.NewEdit(v.R.PostForm, storedFields(t))
	if err := edit.Check(); err != nil {
		return tables.ShowRefused(v, showPathTenant, err)
	}
	if registered && edit.Unchanged() {
		return v.Redirect(savedPath(t.ID))
	}
	return saveTenant(v, tenants.UpdateTenantRequest{ByID: apitypes.ByID{ID: t.ID}}, edit, showPathTenant)
}

func saveTenant(v *session.Visit, in tenants.UpdateTenantRequest, edit forms.Edit, show tables.ShowFunc) (err error) {
	if in.Body, err = readPatch(edit); err != nil {
		return tables.ShowRefused(v, show, err)
	}
	saved, err := session.Call(v, v.Service.Tenants.UpdateTenant, in)
	if err != nil {
		return tables.ShowRefused(v, show, err)
	}
	return v.Redirect(savedPath(saved.ID))
}

func savedPath(id string) string { return layout.TenantPath(id) + "?done=saved" }
