package partners

import (
	"net/http"
	"strings"

	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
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
	return render(v, http.StatusOK, forms.State{})
}

func save(v *session.Visit) error {
	f := v.R.PostForm
	id, err := forms.ID(f)
	if err != nil {
		return tables.ShowRefused(v, render, err)
	}
	in := tenants.PartnerInput{Status: strings.TrimSpace(f.Get("status"))}
	if name := strings.TrimSpace(f.Get("name")); name != "" {
		in.Name = forms.Set(name)
	}
	if _, err := session.Call(v, v.Service.Tenants.PutPartner, tenants.PutPartnerRequest{ByID: id, Body: in}); err != nil {
		return tables.ShowRefused(v, render, err)
	}
	return v.Redirect("/partners?done=saved")
}
