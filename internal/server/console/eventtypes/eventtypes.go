package eventtypes

import (
	"cmp"
	"encoding/json"
	"errors"
	"html/template"
	"net/http"
	"net/url"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/typepage"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/eventtypes"
)

// typeForm holds the submitted values of an event type.
type typeForm struct {
	Name, Description, Example, Schema, Requires string
	Validate                                     bool
	Existing                                     bool // the form edits a stored type
	Edit                                         forms.Edit
}

// readTypeForm reads the form that edits a stored type, or that adds one if stored is nil.
func readTypeForm(q url.Values, stored *display.EventType) typeForm {
	f := typeForm{Name: strings.TrimSpace(q.Get("name")), Edit: forms.NewEdit(q, nil)}
	if stored != nil {
		f.Name, f.Existing = stored.Name, true
		f.Edit = forms.NewEdit(q, storedFields(*stored))
	}
	text := func(name string) string { return strings.TrimSpace(f.Edit.Get(name)) }
	f.Description, f.Example, f.Schema, f.Requires = text("description"), text("example"), text("schema"), text("requires")
	f.Validate = text("validate") == "yes"
	return f
}

// input returns the fields that the user changed, and the form's problems.
func (f typeForm) input() (eventtypes.EventTypeInput, map[string]string) {
	var in eventtypes.EventTypeInput
	problems := map[string]string{}
	changedJSON := func(name, text string) json.RawMessage {
		if !f.Edit.Changed(name) {
			return nil
		}
		raw, err := forms.CompactJSON(cmp.Or(text, "null"))
		if err != nil {
			problems[name] = "must be valid JSON"
		}
		return raw
	}
	in.Example, in.Schema = changedJSON("example", f.Example), changedJSON("schema", f.Schema)
	if f.Edit.Changed("description") {
		in.Description, in.FullDescription = new(""), f.Description
	}
	if f.Edit.Changed("validate") {
		in.Validate = &f.Validate
	}
	if f.Edit.Changed("requires") {
		in.Requires = &f.Requires
	}
	if f.Name == "" {
		problems["name"] = "is required"
	}
	return in, problems
}

func (f typeForm) save(v *session.Visit) (warnings []string, err error) {
	if err := f.Edit.Check(); err != nil {
		return nil, err
	}
	if f.Existing && f.Edit.Unchanged() {
		return nil, nil
	}
	in, problems := f.input()
	if len(problems) > 0 {
		return nil, forms.Refused(problems)
	}
	saved, err := session.Call(v, v.Service.EventTypes.PutEventType, eventtypes.PutEventTypeRequest{ByName: apitypes.ByName{Name: f.Name}, Body: in, Create: !f.Existing})
	return saved.Warnings, err
}

// typesPage lists the catalog.
type typesPage struct {
	Total    int // in the catalog
	List     template.HTML
	Unknown  eventtypes.UnknownTypes
	Form     typeForm
	Problems map[string]string
	Problem  string
	Warnings []string // about the deletion that was just made
}

func list(v *session.Visit) error { return showTypes(v, http.StatusOK, typesPage{}) }

func showTypes(v *session.Visit, status int, p typesPage) error {
	types, err := display.EventTypes(v)
	if err != nil {
		return err
	}
	documented := make([]typepage.Type, len(types))
	for i, t := range types {
		documented[i] = typePageOf(t)
	}
	base := v.LinkBase(v.R) + "/event-types"
	list := typepage.NewList(documented, base, func(name string) string { return base + "/" + format.Segment(name) })
	if p.List, err = list.Render(typepage.ParseQuery(v.R.URL.Query())); err != nil {
		return err
	}
	p.Total = len(types)
	if !v.Portal() && v.May(surehook.PermRead) {
		if p.Unknown, err = session.Call(v, v.Service.EventTypes.ListUnknownTypes, apitypes.NoInput{}); err != nil {
			return err
		}
	}
	return v.ShowAs(status, "types.html", p)
}

// typePage is one event type.
type typePage struct {
	Type          display.EventType
	Formats       formats
	Documentation template.HTML // empty if the form has the page to itself
	Form          typeForm
	Problems      map[string]string
	Problem       string
	Warnings      []string // about the change that was just saved
}

func show(v *session.Visit) error { return showType(v, http.StatusOK, typePage{}) }

func showType(v *session.Visit, status int, p typePage) error {
	found, err := session.Call(v, v.Service.EventTypes.GetEventType, apitypes.ByName{Name: v.R.PathValue("name")})
	if err != nil {
		return err
	}
	t := display.EventType(found)
	query := v.R.URL.Query()
	formats, err := formatsOf(v, t.Name)
	if err != nil {
		return err
	}
	sender, err := formats.sender(v)
	if err != nil {
		return err
	}
	page := typepage.Page{Type: asSent(typePageOf(t)), Sender: sender, Query: typepage.ParseQuery(query),
		Address: v.LinkBase(v.R) + "/event-types/" + format.Segment(t.Name) + formats.query()}
	if page.Query.Download != "" {
		return sendDownload(v.W, page)
	}
	p.Type = t
	p.Formats = formats
	if !p.Form.Existing {
		p.Form = readTypeForm(nil, &t)
	}
	if !query.Has("edit") && p.Problem == "" {
		if p.Documentation, err = page.Render(); err != nil {
			return err
		}
	}
	return v.ShowAs(status, "type.html", p)
}

// saveType updates the event type in the path, or creates one if the path names none.
func saveType(v *session.Visit) error {
	var stored *display.EventType
	if name := v.R.PathValue("name"); name != "" {
		found, err := session.Call(v, v.Service.EventTypes.GetEventType, apitypes.ByName{Name: name})
		if err != nil {
			return err
		}
		stored = new(display.EventType(found))
	}
	f := readTypeForm(v.R.PostForm, stored)
	warnings, err := f.save(v)
	if refused, ok := errors.AsType[*forms.Problem](err); ok && refused.Status < 500 {
		if f.Existing {
			return showType(v, refused.Status, typePage{Form: f, Problems: forms.FieldProblems(refused), Problem: refused.Summary()})
		}
		return showTypes(v, refused.Status, typesPage{Form: f, Problems: forms.FieldProblems(refused), Problem: refused.Summary()})
	}
	if err != nil {
		return err
	}
	if len(warnings) > 0 { // a redirect would lose them
		v.R.SetPathValue("name", f.Name)
		return showType(v, http.StatusOK, typePage{Warnings: warnings})
	}
	return v.Redirect("/event-types/" + format.Segment(f.Name) + "?done=saved")
}

func deleteType(v *session.Visit) error {
	if !v.Confirmed() {
		return showType(v, http.StatusBadRequest, typePage{Problems: map[string]string{"sure": "Select the checkbox to confirm."}})
	}
	deleted, err := session.Call(v, v.Service.EventTypes.DeleteEventType, apitypes.ByName{Name: v.R.PathValue("name")})
	if err != nil {
		return err
	}
	if len(deleted.Warnings) > 0 {
		return showTypes(v, http.StatusOK, typesPage{Warnings: deleted.Warnings})
	}
	return v.Redirect("/event-types?done=deleted")
}
