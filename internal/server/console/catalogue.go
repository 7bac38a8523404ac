package console

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/surehook/surehook"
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

// Pretty writes JSON with line breaks.
func (eventType) Pretty(raw json.RawMessage) string {
	var b bytes.Buffer
	if json.Indent(&b, raw, "", "  ") != nil {
		return inert(string(raw))
	}
	return inert(b.String())
}

// typeForm is an event type as somebody typed it.
type typeForm struct {
	Name, Description, Example, Schema, Requires string
	Validate                                     bool
}

// typesPage is the catalogue.
type typesPage struct {
	Total    int // in the catalog
	Search   string
	Groups   []typeGroup // of the types that match
	Folded   bool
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
	p.Total = len(types)
	p.Search = strings.TrimSpace(v.r.URL.Query().Get("search"))
	text := strings.ToLower(p.Search)
	types = slices.DeleteFunc(types, func(t eventType) bool {
		return !strings.Contains(strings.ToLower(t.Name+"\n"+t.Description), text)
	})
	p.Groups = []typeGroup{{Types: types}}
	p.Folded = len(types) > fewTypes
	if p.Folded {
		p.Groups = groupTypes(types)
	}
	return v.showAs(status, "types.html", p)
}

// typePage is one event type.
type typePage struct {
	Type     eventType
	Form     typeForm
	Problems map[string]string
	Problem  string
}

func (v *visit) eventType() error { return v.showType(http.StatusOK, nil) }

func (v *visit) showType(status int, problems map[string]string) error {
	found, err := call(v, v.svc.GetEventType, service.ByName{Name: v.r.PathValue("name")})
	if err != nil {
		return err
	}
	t := eventType(found)
	return v.showAs(status, "type.html", typePage{Type: t, Problems: problems, Form: typeForm{Name: t.Name, Description: inert(t.Description), Example: t.Pretty(t.Example), Schema: t.Pretty(t.Schema),
		Requires: t.Requires, Validate: t.Validate}})
}

// saveType makes or changes an event type.
func (v *visit) saveType() error {
	q := v.r.PostForm
	f := typeForm{Name: strings.TrimSpace(q.Get("name")), Description: strings.TrimSpace(q.Get("description")), Example: strings.TrimSpace(q.Get("example")),
		Schema: strings.TrimSpace(q.Get("schema")), Requires: strings.TrimSpace(q.Get("requires")), Validate: q.Get("validate") == "yes"}
	in := service.EventTypeInput{Description: f.Description, Validate: f.Validate, Requires: f.Requires}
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
