package console

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/rawjson"
)

// event is an event as the API shows it.
type event struct {
	ID         word            `json:"id"`
	Alias      word            `json:"alias"`
	UID        word            `json:"uid"`
	Tags       []word          `json:"tags"`
	Type       word            `json:"type"`
	TenantID   word            `json:"tenant_id"`
	IdentityID word            `json:"identity_id"`
	Owner      word            `json:"owner"`
	Sequence   *int64          `json:"sequence"`
	Subjects   []word          `json:"subjects"`
	OccurredAt stamp           `json:"occurred_at"`
	CreatedAt  stamp           `json:"created_at"`
	Erased     bool            `json:"erased"`
	Withheld   word            `json:"data_unavailable"`
	Others     []word          `json:"other_tenants"`
	Deliveries fate            `json:"deliveries"` // in listings
	CloudEvent json.RawMessage `json:"cloudevent"`
	Data       json.RawMessage `json:"data"`
}

// fate is what became of an event: its deliveries by status.
type fate struct {
	Pending   int  `json:"pending"`
	Succeeded int  `json:"succeeded"`
	Dead      int  `json:"dead"`
	More      bool `json:"more"`
}

// attempt is one request and its outcome.
type attempt struct {
	ID             word    `json:"id"`
	EventID        word    `json:"event_id"`
	EventType      word    `json:"event_type"`
	WebhookID      word    `json:"webhook_id"`
	TenantID       word    `json:"tenant_id"`
	Attempt        int     `json:"attempt"`
	Status         string  `json:"status"`
	HTTPStatus     int     `json:"http_status"`
	Error          word    `json:"error"`
	Message        word    `json:"message"`
	Response       word    `json:"response"`
	ResponseBase64 word    `json:"response_base64"`
	DurationMS     float64 `json:"duration_ms"`
	Phases         phases  `json:"phases"`
	NextAttemptAt  stamp   `json:"next_attempt_at"`
	CreatedAt      stamp   `json:"created_at"`
	Late           bool    `json:"late"`
	Test           bool    `json:"test"`
}

// Unsent tells that the delivery ended while it waited.
func (a attempt) Unsent() bool { return a.Status == "dead" && a.DurationMS == 0 }

// Where is the URL that a redirect leads to, which the message has: "answered 301 to
// https://new.example/hook; redirects aren't followed". Empty: it was none, or says no URL.
func (a attempt) Where() string {
	if a.Error != "redirect" {
		return ""
	}
	says, _, _ := strings.Cut(string(a.Message), "; ")
	_, where, _ := strings.Cut(says, " to ")
	return where
}

// Spent is where its time went.
func (a attempt) Spent() phases {
	a.Phases.Mute = a.HTTPStatus == 0
	return a.Phases
}

// delivery is an event at an endpoint.
type delivery struct {
	EventID       word       `json:"event_id"`
	EventType     word       `json:"event_type"`
	WebhookID     word       `json:"webhook_id"`
	Status        string     `json:"status"`
	Attempts      int        `json:"attempts"`
	NextAttemptAt stamp      `json:"next_attempt_at"`
	LastError     word       `json:"last_error"`
	LastStatus    int        `json:"last_http_status"`
	LastAttemptAt stamp      `json:"last_attempt_at"`
	Waiting       waitReason `json:"waiting_reason"`

	Tries    []attempt `json:"-"` // oldest first
	Endpoint *endpoint `json:"-"` // nil: it isn't there any more
	Lane     lane      `json:"-"` // of one that is pending
	Overdue  bool      `json:"-"`
}

func (s *site) eventRoutes() {
	s.page("GET", "/events", (*visit).events)
	s.page("GET", "/events/{id}", (*visit).event)
	s.page("GET", "/events/{id}/data", (*visit).eventData)
	s.page("POST", "/events/{id}/replay", (*visit).replayEvent)
}

// eventsPage lists events.
type eventsPage struct {
	list[event]
	Query   url.Values
	More    string
	Types   []eventType
	Problem string
	Missed  bool // somebody asked for an event that isn't there
	Days    int  // events are kept; 0: for ever, or nobody knows
}

func (v *visit) events() error {
	given := v.r.URL.Query()
	if id := strings.TrimSpace(given.Get("id")); id != "" {
		return v.findEvent(id, given.Get("tenant_id"))
	}
	shown := only(given, "tenant_id", "type", "subject", "webhook_id", "status", "since", "until")
	q := only(given, "tenant_id", "type", "subject", "webhook_id", "status", "cursor")
	q.Set("limit", rows)
	p := eventsPage{Query: shown}
	if err := span(q, shown); err != nil {
		p.Problem = err.Error()
	}
	types, err := get[list[eventType]](v, "/v1/event-types", nil)
	if err != nil {
		return err
	}
	p.Types = types.Items
	status := http.StatusBadRequest
	if p.Problem == "" {
		status = http.StatusOK
		p.list, err = get[list[event]](v, "/v1/events", q)
		if refused, ok := errors.AsType[*problem](err); ok && (refused.Status == http.StatusBadRequest || refused.Status == http.StatusNotFound) {
			p.Problem, status = refused.Detail, refused.Status // the latter of an endpoint
		} else if err != nil {
			return err
		}
	}
	p.More = more(shown, p.Next)
	return v.showAs(status, "events.html", p)
}

// findEvent leads to an event whose id somebody has.
func (v *visit) findEvent(id, tenant string) error {
	to := "/events/" + seg(id)
	if tenant != "" {
		to += "?tenant_id=" + url.QueryEscape(tenant)
	}
	return v.redirect(to)
}

// missed keeps what somebody looked for in the form: an id is easily mistyped.
func (v *visit) missed() error {
	of := v.r.URL.Query().Get("tenant_id")
	p := eventsPage{Query: url.Values{"id": {v.r.PathValue("id")}, "tenant_id": {of}}, Missed: true}
	if v.platform() { // others aren't told how long theirs are kept
		p.Days = int(v.opt.Retain.Hours() / 24)
		if of != "" {
			if t, err := get[tenant](v, "/v1/tenants/"+seg(of), nil); err == nil && t.EventsDays > 0 {
				p.Days = t.EventsDays
			}
		}
	}
	types, err := get[list[eventType]](v, "/v1/event-types", nil)
	p.Types = types.Items
	if err != nil {
		return err
	}
	return v.showAs(http.StatusNotFound, "events.html", p)
}

// shownData bounds how much of an event's data a page shows; the rest is a file.
const shownData = 24 << 10

// indentedDepth limits pretty-printing, whose output grows with the square of the depth.
const indentedDepth = 64

// eventPage is an event's way.
type eventPage struct {
	Event          event
	Data           string // as it is stored
	Pretty         string // with line breaks; numbers as they are written
	Size           int
	Cut            bool
	Deliveries     []delivery
	More           bool // there are more deliveries than are shown
	Query          string
	NotSent        string // the reason, if there are no deliveries
	Exclusions     []exclusion
	MoreExclusions bool
	Attempts       []attempt // of an event without deliveries, such as a test
}

func (v *visit) eventOf() (event, string, error) {
	q := only(v.r.URL.Query(), "tenant_id")
	e, err := get[event](v, "/v1/events/"+seg(v.r.PathValue("id")), q)
	query := ""
	if len(q) > 0 {
		query = "?" + q.Encode()
	}
	return e, query, err
}

func (v *visit) event() error {
	e, query, err := v.eventOf()
	if refused, ok := errors.AsType[*problem](err); ok && refused.Status == http.StatusNotFound {
		return v.missed()
	}
	if err != nil {
		return err
	}
	p := eventPage{Event: e, Size: len(e.Data), Query: query}
	data := []byte(e.Data)
	if p.Cut = len(data) > shownData; p.Cut {
		data = data[:shownData]
	}
	p.Data = inert(strings.ToValidUTF8(string(data), "\uFFFD"))
	var pretty bytes.Buffer
	if !p.Cut && !rawjson.ExceedsDepth(e.Data, indentedDepth) && json.Indent(&pretty, e.Data, "", "  ") == nil {
		p.Pretty = inert(pretty.String())
	}
	q := only(v.r.URL.Query(), "tenant_id")
	q.Set("limit", rows)
	path := "/v1/events/" + seg(v.r.PathValue("id"))
	ds, err := get[list[delivery]](v, path+"/deliveries", q)
	if err != nil {
		return err
	}
	q.Set("limit", "200")
	as, err := get[list[attempt]](v, path+"/attempts", q)
	if err != nil {
		return err
	}
	p.Deliveries, p.More = ds.Items, ds.Next != ""
	if len(ds.Items) == 0 {
		p.Attempts = as.Items
	}
	if len(p.Attempts) == 0 {
		p.explainNotSent(v)
	}
	ids := make([]word, len(ds.Items))
	for i, d := range ds.Items {
		ids[i] = d.WebhookID
	}
	names := v.names(ids...)
	for i := range p.Deliveries {
		d := &p.Deliveries[i]
		for j := len(as.Items) - 1; j >= 0; j-- {
			if as.Items[j].WebhookID == d.WebhookID {
				d.Tries = append(d.Tries, as.Items[j])
			}
		}
		if d.Endpoint = names[d.WebhookID]; d.Endpoint != nil && d.Status == "pending" {
			d.Lane, _ = get[lane](v, "/v1/webhooks/"+seg(d.WebhookID)+"/lane", nil) // it may have gone meanwhile
			d.Overdue = d.NextAttemptAt.Before(v.now())
		}
	}
	return v.show("event.html", p)
}

// eventData gives the stored bytes as a file: nothing opens it as a page.
func (v *visit) eventData() error {
	e, _, err := v.eventOf()
	if err != nil {
		return err
	}
	if e.Erased {
		return surehook.Errorf(surehook.NotFound, "This event’s data was erased.")
	}
	if e.Withheld != "" {
		return surehook.Errorf(surehook.Forbidden, "You do not have access to the data of this event type.")
	}
	v.download("event.json", e.Data)
	return nil
}

// download responds with a file that browsers save and never render.
func (v *visit) download(name string, content []byte) {
	h := v.w.Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Disposition", `attachment; filename="`+name+`"`)
	h.Set("Content-Security-Policy", "default-src 'none'; sandbox")
	_, _ = v.w.Write(content) // the reader may have gone
}

// Retryable reports that a pending delivery is waiting for its retry delay.
func (d delivery) Retryable() bool {
	return d.Waiting == "scheduled" || d.Attempts > 0 && (d.Waiting == "breaker" || d.Waiting == "retry_after" || d.Waiting == "other_node")
}

// replayEvent delivers an event again at one endpoint.
func (v *visit) replayEvent() error {
	id, hook := v.r.PathValue("id"), v.r.PostForm.Get("webhook_id")
	q := only(v.r.URL.Query(), "tenant_id")
	path := "/v1/webhooks/" + seg(hook) + "/deliveries/" + seg(id) + "/replay"
	if len(q) > 0 {
		path += "?" + q.Encode()
	}
	var out struct {
		Queued int `json:"queued"`
	}
	if err := v.ask(http.MethodPost, path, nil, &out); err != nil {
		return err
	}
	q.Set("done", "replayed")
	if out.Queued == 0 {
		q.Set("done", "in-progress")
	}
	return v.redirect("/events/" + seg(id) + "?" + q.Encode())
}
