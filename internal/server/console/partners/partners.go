package partners

import (
	"net/http"
	"strings"

	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/tenants"
)

func render(v *session.Visit, status int, form forms.State) error {
	p, err := tables.Load(v, v.Service.Tenants.ListPartners, form)
	if err != nil {
		return err
	}
	return v.ShowAs(status, "partners.html", p)
}

func list(v *session.Visit) error {
	var form forms.State
	if id := v.Query("edit"); id != "" {
		p, err := session.Call(v, v.Service.Tenants.GetPartner, apitypes.ByID{ID: id})
		if err != nil {
			return err
		}
		form.Form, _ = forms.Refresh(nil, map[string]string{"id": p.ID, "name": format.Inert(p.Name)})
	}
	return render(v, http.StatusOK, form)
}

// save adds a partner, or updates one if the form has old_id.
func save(v *session.Visit) error {
	f := v.R.PostForm
	id, err := forms.ID(f)
	if err != nil {
		return tables.ShowRefused(v, render, err)
	}
	in := tenants.PartnerInput{Name: forms.ReadField(f, "name").Change(), Status: strings.TrimSpace(f.Get("status"))}
	in.Name.Value = strings.TrimSpace(in.Name.Value)
	if _, err := session.Call(v, v.Service.Tenants.PutPartner, tenants.PutPartnerRequest{ByID: id, Body: in, Create: f.Get("old_id") == ""}); err != nil {
		return tables.ShowRefused(v, render, err)
	}
	return v.Redirect("/partners?done=saved")
}
