package partners

import (
	"net/http"

	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/tenants"
)

// page lists partners, above a form that adds or edits one.
type page struct {
	tables.Page[tenants.PartnerView]
	Edited string // the partner in the form; empty if the form adds one
}

// render returns the function that shows the page, with the form for a partner. That has no ID if the form adds one.
func render(edited tenants.PartnerView) tables.ShowFunc {
	return func(v *session.Visit, status int, form forms.State) error {
		if edited.ID != "" {
			form = form.Editing(storedFields(edited))
		}
		list, err := tables.Load(v, v.Service.Tenants.ListPartners, form)
		if err != nil {
			return err
		}
		return v.ShowAs(status, "partners.html", page{Page: list, Edited: edited.ID})
	}
}

// showList shows the page with the form that adds a partner.
var showList = render(tenants.PartnerView{})

func storedFields(p tenants.PartnerView) map[string]string {
	return map[string]string{"name": forms.Line(p.Name), "status": p.Status}
}

func list(v *session.Visit) error {
	id := v.Query("edit")
	if id == "" {
		return showList(v, http.StatusOK, forms.State{})
	}
	p, err := session.Call(v, v.Service.Tenants.GetPartner, apitypes.ByID{ID: id})
	if err != nil {
		return err
	}
	return render(p)(v, http.StatusOK, forms.State{})
}

func add(v *session.Visit) error {
	id, err := forms.ID(v.R.PostForm)
	if err != nil {
		return tables.ShowRefused(v, showList, err)
	}
	return save(v, tenants.PutPartnerRequest{ByID: id, Create: true}, forms.NewEdit(v.R.PostForm, nil), showList)
}

func update(v *session.Visit) error {
	p, err := session.Call(v, v.Service.Tenants.GetPartner, v.ByID())
	if err != nil {
		return err
	}
	edit := forms.NewEdit(v.R.PostForm, storedFields(p))
	if err := edit.Check(); err != nil {
		return tables.ShowRefused(v, render(p), err)
	}
	if edit.Unchanged() {
		return v.Redirect(savedPath)
	}
	return save(v, tenants.PutPartnerRequest{ByID: v.ByID()}, edit, render(p))
}

const savedPath = "/partners?done=saved"

func save(v *session.Visit, in tenants.PutPartnerRequest, edit forms.Edit, show tables.ShowFunc) error {
	in.Body = tenants.PartnerInput{Name: edit.Change("name"), Status: edit.Change("status").Value}
	if _, err := session.Call(v, v.Service.Tenants.PutPartner, in); err != nil {
		return tables.ShowRefused(v, show, err)
	}
	return v.Redirect(savedPath)
}
