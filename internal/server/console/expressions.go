package console

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/surehook/surehook/internal/core/usertext"
	"github.com/surehook/surehook/internal/service"
)

// expressionsPage edits and previews an endpoint's filter and transform.
type expressionsPage struct {
	Endpoint          endpoint
	Filter, Transform editedField
	RequestTransform  editedField
	Events            []event
	Types             []eventType
	Event             string // the Reference of a stored event; empty selects the example
	Type, Data        string
	Subjects          string
	Selected          *selectedEvent // nil if the form itself holds the data
	Preview           *service.PreviewResult
	Problem           string
	Problems          map[string]string
}

// Reference identifies an event among those of all tenants.
func (e event) Reference() string {
	return url.Values{"event_id": {e.ID}, "tenant_id": {string(e.TenantID)}}.Encode()
}

// editableExpression writes invisible characters as CEL string escapes.
func editableExpression(text string) editedField {
	return savedField(usertext.Escape(unixNewlines.Replace(text), func(r rune) string { return fmt.Sprintf(`\U%08x`, r) }))
}

func presetTransform(name string) string { return name + "(event)" }

// invalidInput returns the API's error if a form can show it.
func invalidInput(err error) (*problem, bool) {
	p, ok := errors.AsType[*problem](err)
	return p, ok && p.Status < http.StatusInternalServerError
}

func (v *visit) editExpressions() error {
	e, err := v.endpointOf()
	if err != nil {
		return err
	}
	return v.showExpressions(http.StatusOK, expressionsPage{Endpoint: e, Filter: editableExpression(e.Filter), Transform: editableExpression(e.Transform),
		RequestTransform: editableExpression(e.RequestTransform)})
}

func (v *visit) showExpressions(status int, p expressionsPage) error {
	events, err := v.listEvents(service.ListEventsRequest{Listing: service.Listing{Limit: 20}, TenantID: string(p.Endpoint.TenantID)})
	if err != nil {
		return err
	}
	if p.Types, err = v.eventTypes(); err != nil {
		return err
	}
	listed := p.Event == ""
	for _, e := range events.Items {
		if !e.Erased {
			p.Events, listed = append(p.Events, e), listed || e.Reference() == p.Event
		}
	}
	if chosen, err := url.ParseQuery(p.Event); err == nil && !listed { // newer events have displaced it
		p.Events = append(p.Events, event{ID: chosen.Get("event_id"), TenantID: service.NullString(chosen.Get("tenant_id"))})
	}
	if v.r.Method != http.MethodPost {
		p.chooseDefaultEvent()
	}
	if v.r.URL.Query().Has("event") { // the list of events asks for another one's data
		p.Event = v.query("event")
	}
	if err := p.loadSelected(v); err != nil {
		return err
	}
	p.Types = append(p.Types, operationalTypes()...)
	return v.showAs(status, "endpoint-expressions.html", p)
}

// selectedEvent is the event that the preview uses.
type selectedEvent struct {
	Data        string
	Cut         bool
	Unavailable string // why there is no data to show
}

func (p *expressionsPage) loadSelected(v *visit) error {
	if p.Event == "" {
		p.selectCatalogExample()
		return nil
	}
	chosen, _ := url.ParseQuery(p.Event) // the service rejects a missing ID
	e, err := call(v, v.svc.GetEvent, service.ByEvent{ID: chosen.Get("event_id"), TenantID: chosen.Get("tenant_id")})
	_, refused := invalidInput(err)
	switch {
	case refused, e.Erased:
		p.Selected = &selectedEvent{Unavailable: "This event’s data is not available."}
	case err != nil:
		return err
	case e.DataUnavailable != "":
		p.Selected = &selectedEvent{Unavailable: "You do not have access to the data of this event type."}
	default:
		p.Selected = selectData(e.Data)
	}
	return nil
}

// selectCatalogExample shows the data that an empty Data field stands for.
func (p *expressionsPage) selectCatalogExample() {
	if p.Data != "" {
		return
	}
	for _, t := range p.Types {
		if t.Name == p.Type {
			p.Selected = selectData(t.Example)
		}
	}
}

func selectData(data json.RawMessage) *selectedEvent {
	text := editableJSON(data)
	return &selectedEvent{Data: strings.ToValidUTF8(text[:min(len(text), shownData)], "\uFFFD"), Cut: len(text) > shownData}
}

func (p *expressionsPage) chooseDefaultEvent() {
	if len(p.Events) > 0 {
		p.Event = p.Events[0].Reference()
	}
	p.Type, p.Data = "order.paid", `{"order": "1042", "total": 250}`
	for _, t := range p.Types {
		if len(t.Example) > 0 {
			p.Type, p.Data = t.Name, ""
			break
		}
	}
}

// submitExpressions saves the form if Save was pressed, and otherwise previews it.
func (v *visit) submitExpressions() error {
	e, err := v.endpointOf()
	if err != nil {
		return err
	}
	form := v.r.PostForm
	p := expressionsPage{Endpoint: e, Filter: readField(form, "filter"), Transform: readField(form, "transform"), Event: form.Get("event"),
		Type: strings.TrimSpace(form.Get("type")), Data: strings.TrimSpace(form.Get("data")), Subjects: form.Get("subjects"),
		RequestTransform: readField(form, "request_transform")}
	if preset := form.Get("preset"); preset != "" {
		p.Transform.Value = presetTransform(preset)
	}
	if form.Has("save") {
		expressions := service.DeliveryPatch{Filter: p.Filter.change(), RequestTransform: p.RequestTransform.change(), Transform: p.Transform.change()}
		err = v.patch(service.WebhookPatch{DeliveryPatch: expressions}, "saved")
	} else if err = p.preview(v); err == nil {
		return v.showExpressions(http.StatusOK, p)
	}
	if refused, ok := invalidInput(err); ok {
		p.Problem, p.Problems = refused.Detail, fields(refused)
		if p.Problems["filter"]+p.Problems["transform"]+p.Problems["request_transform"] != "" {
			p.Problem = refused.words()
		}
		return v.showExpressions(refused.Status, p)
	}
	return err
}

func (p *expressionsPage) preview(v *visit) error {
	in := service.PreviewInput{WebhookID: p.Endpoint.ID, Filter: p.Filter.change(), Transform: p.Transform.change(), RequestTransform: p.RequestTransform.change()}
	if p.Event != "" {
		chosen, _ := url.ParseQuery(p.Event) // the service rejects a missing ID
		in.EventID = chosen.Get("event_id")
		in.TenantID = chosen.Get("tenant_id")
	} else {
		data, err := compactJSON(p.Data)
		if err != nil {
			return refusedForm(map[string]string{"event.data": "must be valid JSON: " + err.Error()})
		}
		if p.Type == "" {
			return invalidField("event.type", "must not be empty")
		}
		in.Event = &service.ExampleEvent{Type: p.Type, Data: data, Subjects: split(p.Subjects)}
	}
	result, err := call(v, v.svc.Preview, in)
	if err != nil {
		return err
	}
	p.Preview = &result
	return nil
}
