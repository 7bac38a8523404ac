package forms

import (
	"net/url"
	"strings"

	"github.com/surehook/surehook/internal/service/apitypes"
)

// State is the state of that form.
type State struct {
	Form     url.Values // as it was typed
	Problems map[string]string
	Problem  string
	Secret   string // a key or a link that was made just now
	For      string // whose
	Within   string // how long a link is good for
	Again    bool   // it was made before, and shown then
	Unsure   bool   // something was to end for good, and its box wasn't ticked
}

// In gives what was typed into a field.
func (p State) In(name string) string { return p.Form.Get(name) }

// Chosen tells whether a box was ticked.
func (p State) Chosen(name, value string) bool {
	for _, x := range p.Form[name] {
		if x == value {
			return true
		}
	}
	return false
}

// ID reads the ID of a tenant or partner that a form saves.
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
