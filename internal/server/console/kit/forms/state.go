package forms

import (
	"net/url"
	"strings"

	"github.com/surehook/surehook/internal/service/apitypes"
)

// State is the state of that form.
type State struct {
	Form     url.Values // the submitted values
	Edit     Edit       // set by Editing
	Problems map[string]string
	Problem  string
	Secret   string // a key or a link that the form has created
	Within   string // how long a link is valid
	Gone     bool   // the URL asks for a Secret that is no longer shown
	Unsure   bool   // the confirmation checkbox of an irreversible action was not selected
}

// Editing returns the state of a form that edits an object with the given fields.
func (p State) Editing(stored map[string]string) State {
	p.Edit = NewEdit(p.Form, stored)
	p.Form = p.Edit.Values()
	return p
}

// In returns a field's submitted value.
func (p State) In(name string) string { return p.Form.Get(name) }

// Chosen reports whether a checkbox was selected.
func (p State) Chosen(name, value string) bool {
	for _, x := range p.Form[name] {
		if x == value {
			return true
		}
	}
	return false
}

// ID reads the ID of a tenant or partner that a form adds.
func ID(form url.Values) (apitypes.ByID, error) {
	id := strings.TrimSpace(form.Get("id"))
	switch id {
	case "":
		return apitypes.ByID{}, Refused(map[string]string{"id": "is required"})
	case ".", "..": // no link could lead to it
		return apitypes.ByID{}, Refused(map[string]string{"id": "is invalid"})
	}
	return apitypes.ByID{ID: id}, nil
}
