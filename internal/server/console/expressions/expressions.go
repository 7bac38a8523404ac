package expressions

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
)

// page edits and previews an endpoint's filter and transform.
type page struct {
	Endpoint   display.Endpoint
	Edit       forms.Edit // of the filter and the transforms
	Events     []display.Event
	Types      []display.EventType
	Event      string // the Reference of a stored event; empty selects the example
	Type, Data string
	Subjects   string
	Selected   *selectedEvent // nil if the form itself holds the data
	Preview    *endpoints.PreviewResult
	Problem    string
	Problems   map[string]string
}

// storedFields writes invisible characters as CEL string escapes.
func storedFields(e display.Endpoint) map[string]string {
	editable := func(text string) string {
		return usertext.Escape(forms.UnixNewlines.Replace(text), func(r rune) string { return fmt.Sprintf(`\U%08x`, r) })
	}
	return map[string]string{"filter": editable(e.Filter), "transform": editable(e.Transform), "request_transform": editable(e.RequestTransform)}
}

// load reads the endpoint in the path. form is nil for a page that is being opened.
func load(v *session.Visit, form url.Values) (page, error) {
	if !v.Allows(access.FeatureTransforms) {
		return page{}, session.ErrNoPage
	}
	e, err := display.EndpointInPath(v)
	return page{Endpoint: e, Edit: forms.NewEdit(form, storedFields(e)), Event: form.Get("event"),
		Type: strings.TrimSpace(form.Get("type")), Data: strings.TrimSpace(form.Get("data")), Subjects: form.Get("subjects")}, err
}

func edit(v *session.Visit) error {
	p, err := load(v, nil)
	if err != nil {
		return err
	}
	return render(v, http.StatusOK, p)
}

func render(v *session.Visit, status int, p page) error {
	events, err := display.ListEvents(v, history.ListEventsRequest{Listing: paging.Listing{Limit: 20}, TenantID: string(p.Endpoint.TenantID)})
	if err != nil {
		return err
	}
	if p.Types, err = display.EventTypes(v); err != nil {
		return err
	}
	listed := p.Event == ""
	for _, e := range events.Items {
		if !e.Erased {
			p.Events, listed = append(p.Events, e), listed || e.Reference() == p.Event
		}
	}
	if chosen, err := url.ParseQuery(p.Event); err == nil && !listed { // newer events have displaced it
		p.Events = append(p.Events, display.Event{ID: chosen.Get("event_id"), TenantID: apitypes.NullString(chosen.Get("tenant_id"))})
	}
	if v.R.Method != http.MethodPost {
		p.chooseDefaultEvent()
	}
	if v.R.URL.Query().Has("event") { // the list of events asks for another one's data
		p.Event = v.Query("event")
	}
	if err := p.loadSelected(v); err != nil {
		return err
	}
	p.Types = append(p.Types, display.OperationalTypes()...)
	return v.ShowAs(status, "endpoint-expressions.html", p)
}

// selectedEvent is the event that the preview uses.
type selectedEvent struct {
	Data        string
	Cut         bool
	Unavailable string // why there is no data to show
}

func (p *page) loadSelected(v *session.Visit) error {
	if p.Event == "" {
		p.selectCatalogExample()
		return nil
	}
	chosen, _ := url.ParseQuery(p.Event) // the service rejects a missing ID
	e, err := session.Call(v, v.Service.History.GetEvent, apitypes.ByEvent{ID: chosen.Get("event_id"), TenantID: chosen.Get("tenant_id")})
	_, refused := forms.InvalidInput(err)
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
func (p *page) selectCatalogExample() {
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
	text := format.EditableJSON(data)
	return &selectedEvent{Data: strings.ToValidUTF8(text[:min(len(text), format.MaxShownData)], "\uFFFD"), Cut: len(text) > format.MaxShownData}
}

func (p *page) chooseDefaultEvent() {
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

// submit saves the form if Save was pressed, and otherwise previews it.
func submit(v *session.Visit) error {
	form := v.R.PostForm.Clone()
	if preset := form.Get("preset"); preset != "" {
		form.Set("transform", display.PresetTransform(preset))
	}
	p, err := load(v, form)
	if err != nil {
		return err
	}
	if form.Has("save") {
		err = p.save(v)
	} else if err = p.preview(v); err == nil {
		return render(v, http.StatusOK, p)
	}
	if refused, ok := forms.InvalidInput(err); ok {
		p.Problem, p.Problems = refused.Detail, forms.FieldProblems(refused)
		if p.Problems["filter"]+p.Problems["transform"]+p.Problems["request_transform"] != "" {
			p.Problem = refused.Summary()
		}
		return render(v, refused.Status, p)
	}
	return err
}

func (p *page) save(v *session.Visit) error {
	if err := p.Edit.Check(); err != nil {
		return err
	}
	in := endpoints.UpdateExpressionsRequest{ByWebhook: v.ByWebhook(), Filter: p.Edit.Untrimmed("filter"), Transform: p.Edit.Untrimmed("transform"),
		RequestTransform: p.Edit.Untrimmed("request_transform")}
	saved, err := session.Call(v, v.Service.Endpoints.UpdateExpressions, in)
	if err != nil {
		return err
	}
	return v.Redirect(display.SavedPath(saved))
}

func (p *page) preview(v *session.Visit) error {
	in := endpoints.PreviewInput{WebhookID: p.Endpoint.ID, Filter: p.Edit.Untrimmed("filter"), Transform: p.Edit.Untrimmed("transform"),
		RequestTransform: p.Edit.Untrimmed("request_transform")}
	if p.Event != "" {
		chosen, _ := url.ParseQuery(p.Event) // the service rejects a missing ID
		in.EventID = chosen.Get("event_id")
		in.TenantID = chosen.Get("tenant_id")
	} else {
		data, err := forms.CompactJSON(p.Data)
		if err != nil {
			return forms.Refused(map[string]string{"event.data": "must be valid JSON: " + err.Error()})
		}
		if p.Type == "" {
			return forms.InvalidField("event.type", "must not be empty")
		}
		in.Event = &endpoints.ExampleEvent{Type: p.Type, Data: data, Subjects: forms.Split(p.Subjects)}
	}
	result, err := session.Call(v, v.Service.Endpoints.Preview, in)
	if err != nil {
		return err
	}
	p.Preview = &result
	return nil
}
