package console

import (
	"errors"
	"html/template"
	"net/http"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/typepage"
	"github.com/surehook/surehook/internal/service"
)

// eventType is an entry of the catalogue.
type eventType service.EventTypeView

func (v *visit) eventTypes() ([]eventType, error) {
	l, err := call(v, v.svc.ListEventTypes, service.NoInput{})
	types := make([]eventType, len(l.Items))
	for i, t := range l.Items {
		types[i] = eventType(t)
	}
	return types, err
}

// typeForm is an event type as somebody typed it.
type typeForm struct {
	Name, Description, Example, Schema, Requires string
	Validate                                     bool
	Existing                                     bool // the form edits a stored type
}

// typesPage is the catalogue.
type typesPage struct {
	Total    int // in the catalog
	List     template.HTML
	Form     typeForm
	Problems map[string]string
	Problem  string
}

func (v *visit) types() error { return v.showTypes(http.StatusOK, typesPage{}) }

func (v *visit) showTypes(status int, p typesPage) error {
	types, err := v.eventTypes()
	if err != nil {
		return err
	}
	documented := make([]typepage.Type, len(types))
	for i, t := range types {
		documented[i] = t.documented()
	}
	base := v.linkBase(v.r) + "/event-types"
	list := typepage.NewList(documented, base, func(name string) string { return base + "/" + seg(name) })
	if p.List, err = list.Render(typepage.ParseQuery(v.r.URL.Query())); err != nil {
		return err
	}
	p.Total = len(types)
	return v.showAs(status, "types.html", p)
}

// typePage is one event type.
type typePage struct {
	Type          eventType
	Documentation template.HTML // empty if the form has the page to itself
	Form          typeForm
	Problems      map[string]string
	Problem       string
}

func (v *visit) eventType() error { return v.showType(http.StatusOK, nil) }

func (v *visit) showType(status int, problems map[string]string) error {
	found, err := call(v, v.svc.GetEventType, service.ByName{Name: v.r.PathValue("name")})
	if err != nil {
		return err
	}
	t := eventType(found)
	query := v.r.URL.Query()
	page := typepage.Page{Type: t.documented(), Sender: v.sender(v.key.Tenant), Query: typepage.ParseQuery(query),
		Address: v.linkBase(v.r) + "/event-types/" + seg(t.Name)}
	if page.Query.Download != "" {
		return sendDownload(v.w, page)
	}
	p := typePage{Type: t, Problems: problems, Form: t.form()}
	if !query.Has("edit") {
		if p.Documentation, err = page.Render(); err != nil {
			return err
		}
	}
	return v.showAs(status, "type.html", p)
}

// saveType makes or changes an event type.
func (v *visit) saveType() error {
	q := v.r.PostForm
	f := typeForm{Name: strings.TrimSpace(q.Get("name")), Description: strings.TrimSpace(strings.ReplaceAll(q.Get("description"), "\r\n", "\n")), Example: strings.TrimSpace(q.Get("example")),
		Schema: strings.TrimSpace(q.Get("schema")), Requires: strings.TrimSpace(q.Get("requires")), Validate: q.Get("validate") == "yes"}
	in := service.EventTypeInput{Validate: f.Validate, Requires: f.Requires}
	in.SetText(f.Description)
	problems := map[string]string{}
	var err error
	if in.Example, err = compactJSON(f.Example); err != nil {
		problems["example"] = "must be valid JSON"
	}
	if in.Schema, err = compactJSON(f.Schema); err != nil {
		problems["schema"] = "must be valid JSON"
	}
	if f.Name == "" {
		problems["name"] = "is required"
	}
	if len(problems) > 0 {
		err = refusedForm(problems)
	} else {
		_, err = call(v, v.svc.PutEventType, service.PutEventTypeRequest{ByName: service.ByName{Name: f.Name}, Body: in})
	}
	if refused, ok := errors.AsType[*problem](err); ok && refused.Status < 500 {
		return v.showTypes(refused.Status, typesPage{Form: f, Problems: fields(refused), Problem: refused.words()})
	}
	if err != nil {
		return err
	}
	return v.redirect("/event-types/" + seg(f.Name) + "?done=saved")
}

func (v *visit) deleteType() error {
	if !v.sure() {
		return v.showType(http.StatusBadRequest, map[string]string{"sure": "Select the checkbox to confirm."})
	}
	if err := callNoResult(v, v.svc.DeleteEventType, service.ByName{Name: v.r.PathValue("name")}); err != nil {
		return err
	}
	return v.redirect("/event-types?done=deleted")
}

func fieldError(path, message string) surehook.FieldError {
	return surehook.FieldError{Path: path, Message: message}
}
