package console

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/service"
)

func (s *site) adminRoutes() {
	s.page("POST", "/event-types", (*visit).saveType)
	s.page("POST", "/event-types/{name}/delete", (*visit).deleteType)
	s.page("GET", "/tenants", (*visit).tenants)
	s.page("POST", "/tenants", (*visit).saveTenant)
	s.page("POST", "/tenants/{id}/delete", forgets[tenant]("/tenants", "deleted"))
	s.page("POST", "/tenants/{id}/portal", (*visit).portalLink)
	s.page("GET", "/partners", (*visit).partners)
	s.page("POST", "/partners", (*visit).savePartner)
	s.page("POST", "/partners/{id}/delete", forgets[partner]("/partners", "deleted"))
	s.page("GET", "/keys", (*visit).keys)
	s.page("POST", "/keys", (*visit).makeKey)
	s.page("POST", "/keys/{id}/revoke", forgets[apiKey]("/keys", "key"))
	s.page("GET", "/audit", (*visit).audit)
	s.page("GET", "/system", (*visit).system)
}

// sure tells whether the box was ticked that stands beside what can't be undone.
func (v *visit) sure() bool { return v.r.PostForm.Get("sure") == "yes" }

// forgets ends something of a listing for good.
func forgets[T any](page, note string) func(*visit) error {
	return func(v *visit) error {
		if !v.sure() {
			return listing(v, http.StatusBadRequest, strings.TrimPrefix(page, "/")+".html", "/v1"+page, adminPage[T]{Unsure: true})
		}
		return v.forget("/v1"+page+"/", page, note)
	}
}

func (v *visit) forget(path, page, note string) error {
	if err := v.ask(http.MethodDelete, path+seg(v.r.PathValue("id")), nil, nil); err != nil {
		return err
	}
	return v.redirect(page + "?done=" + note)
}

// adminPage is a listing with a form to add to it.
type adminPage[T any] struct {
	list[T]
	More     string
	Query    url.Values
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
func (p adminPage[T]) In(name string) string { return p.Form.Get(name) }

// Chosen tells whether a box was ticked.
func (p adminPage[T]) Chosen(name, value string) bool {
	for _, x := range p.Form[name] {
		if x == value {
			return true
		}
	}
	return false
}

func listing[T any](v *visit, status int, page, path string, p adminPage[T], names ...string) error {
	if p.Form == nil {
		p.Form = url.Values{"once": {service.NewToken()}}
	}
	p.Query = only(v.r.URL.Query(), names...)
	q := only(v.r.URL.Query(), append(names, "cursor")...)
	q.Set("limit", rows)
	var err error
	if p.list, err = get[list[T]](v, path, q); err != nil {
		return err
	}
	p.More = more(p.Query, p.Next)
	return v.showAs(status, page, p)
}

// again shows a listing with its form as it was typed, and what is wrong with it.
func again[T any](v *visit, page, path string, err error) error {
	refused, ok := errors.AsType[*problem](err)
	if !ok || refused.Status >= 500 {
		return err
	}
	return listing(v, refused.Status, page, path, adminPage[T]{Form: v.r.PostForm, Problems: fields(refused), Problem: refused.words()})
}

// tenant is a tenant that has a name.
type tenant struct {
	UID        word  `json:"uid"`
	ID         word  `json:"id"`
	Name       word  `json:"name"`
	PartnerID  word  `json:"partner_id"`
	EventsDays int   `json:"events_days"`
	CreatedAt  stamp `json:"created_at"`

	Metadata map[string]string `json:"metadata"`
}

// tenants lists them. What a tenant has is in the form when it is to be changed.
func (v *visit) tenants() error {
	var p adminPage[tenant]
	if id := v.r.URL.Query().Get("change"); id != "" {
		t, err := get[tenant](v, "/v1/tenants/"+seg(id), nil)
		if err != nil {
			return err
		}
		p.Form = url.Values{"id": {string(t.ID)}, "name": {string(t.Name)}, "partner_id": {string(t.PartnerID)}}
		if t.EventsDays > 0 {
			p.Form.Set("events_days", strconv.Itoa(t.EventsDays))
		}
		p.Form.Set("old_id", id)
		p.Form.Set("metadata", metadataText(t.Metadata))
		p.Form.Set("old_metadata", p.Form.Get("metadata"))
		for _, name := range tenantFields {
			p.Form.Set("old_"+name, p.Form.Get(name))
		}
	}
	return listing(v, http.StatusOK, "tenants.html", "/v1/tenants", p)
}

var tenantFields = []string{"name", "partner_id", "events_days"}

// saveTenant sends only the fields that differ from the values the form was opened with.
func (v *visit) saveTenant() error {
	f := v.r.PostForm
	in := map[string]any{}
	for _, name := range tenantFields {
		switch value := strings.TrimSpace(f.Get(name)); {
		case !f.Has(name) || value == f.Get("old_"+name):
		case value == "":
			in[name] = nil
		default:
			in[name] = value
		}
	}
	err := readField(f, "metadata").apply(in, "metadata", parseMetadata)
	if days, ok := in["events_days"].(string); ok {
		n, e := strconv.Atoi(days)
		if e != nil {
			err = refusedForm(map[string]string{"events_days": "must be a whole number of days"})
		}
		in["events_days"] = n
	}
	id := strings.TrimSpace(f.Get("id"))
	if id == "" {
		err = refusedForm(map[string]string{"id": "is required"})
	}
	if err == nil {
		err = v.ask(http.MethodPatch, "/v1/tenants/"+seg(id), in, nil)
	}
	if err != nil {
		return again[tenant](v, "tenants.html", "/v1/tenants", err)
	}
	return v.redirect("/tenants?done=saved")
}

// portalLink makes a link into a tenant's portal, and shows it this once.
func (v *visit) portalLink() error {
	in := map[string]any{"tenant_id": v.r.PathValue("id")}
	if v.r.PostForm.Get("manage") == "yes" {
		in["permissions"] = []string{"read", "webhooks:manage"}
	}
	var out struct {
		URL       string `json:"url"`
		ExpiresAt stamp  `json:"expires_at"`
	}
	if err := v.ask(http.MethodPost, "/v1/portal-links", in, &out); err != nil {
		return again[tenant](v, "tenants.html", "/v1/tenants", err)
	}
	return listing(v, http.StatusOK, "tenants.html", "/v1/tenants", adminPage[tenant]{Secret: out.URL, For: v.r.PathValue("id"), Within: spell(out.ExpiresAt.Sub(v.now()).Round(time.Minute))})
}

// partner is a partner that has a name.
type partner struct {
	ID        word  `json:"id"`
	Name      word  `json:"name"`
	Status    word  `json:"status"`
	CreatedAt stamp `json:"created_at"`
}

func (v *visit) partners() error {
	return listing(v, http.StatusOK, "partners.html", "/v1/partners", adminPage[partner]{})
}

func (v *visit) savePartner() error {
	f := v.r.PostForm
	id := strings.TrimSpace(f.Get("id"))
	var err error
	if id == "" {
		err = refusedForm(map[string]string{"id": "is required"})
	} else {
		in := map[string]string{}
		for _, name := range []string{"name", "status"} {
			if value := strings.TrimSpace(f.Get(name)); value != "" {
				in[name] = value
			}
		}
		err = v.ask(http.MethodPut, "/v1/partners/"+seg(id), in, nil)
	}
	if err != nil {
		return again[partner](v, "partners.html", "/v1/partners", err)
	}
	return v.redirect("/partners?done=saved")
}

// apiKey is an API key, never itself.
type apiKey struct {
	ID          word   `json:"id"`
	Name        word   `json:"name"`
	Hint        word   `json:"hint"`
	TenantID    word   `json:"tenant_id"`
	PartnerID   word   `json:"partner_id"`
	Permissions []word `json:"permissions"`
	CreatedAt   stamp  `json:"created_at"`
	RevokedAt   stamp  `json:"revoked_at"`
	LastUsedAt  stamp  `json:"last_used_at"`
	Key         string `json:"key"`
}

func (v *visit) keys() error {
	return listing(v, http.StatusOK, "keys.html", "/v1/keys", adminPage[apiKey]{})
}

// makeKey makes a key, and shows it this once.
func (v *visit) makeKey() error {
	f := v.r.PostForm
	perms := append(append([]string{}, f["permissions"]...), split(f.Get("others"))...)
	if len(perms) == 0 {
		return again[apiKey](v, "keys.html", "/v1/keys", refusedForm(map[string]string{"none": "Select at least one permission."}))
	}
	in := map[string]any{"permissions": perms}
	for _, name := range []string{"name", "tenant_id", "partner_id"} {
		if x := f.Get(name); x != "" {
			in[name] = strings.TrimSpace(x) // the API refuses a scope of only spaces
		}
	}
	var made apiKey
	if err := v.ask(http.MethodPost, "/v1/keys", in, &made, v.once()...); err != nil {
		return again[apiKey](v, "keys.html", "/v1/keys", err)
	}
	return listing(v, http.StatusCreated, "keys.html", "/v1/keys", adminPage[apiKey]{Secret: v.first(made.Key), Again: v.again, For: string(made.Name)})
}

// auditEntry is one change.
type auditEntry struct {
	At        stamp           `json:"at"`
	Actor     word            `json:"actor"`
	ActorName word            `json:"actor_name"`
	Action    word            `json:"action"`
	Target    word            `json:"target"`
	TenantID  word            `json:"tenant_id"`
	RequestID word            `json:"request_id"`
	Details   json.RawMessage `json:"details"`
}

// Said is what an entry adds, in words: "changed: url, paused · paused: true".
func (a auditEntry) Said() string {
	var x map[string]json.RawMessage
	if json.Unmarshal(a.Details, &x) != nil {
		return inert(string(a.Details))
	}
	out := make([]string, 0, len(x))
	for _, name := range slices.Sorted(maps.Keys(x)) {
		value, many := string(x[name]), []string(nil)
		if json.Unmarshal(x[name], &many) == nil {
			value = strings.Join(many, ", ")
		} else if one := ""; json.Unmarshal(x[name], &one) == nil {
			value = one
		}
		out = append(out, strings.ReplaceAll(name, "_", " ")+": "+value)
	}
	return inert(strings.Join(out, " · "))
}

// Link is the page of what was changed; empty: it has none.
func (a auditEntry) Link() string {
	prefix, _, _ := strings.Cut(string(a.Target), "_")
	if prefix == "evt" {
		return eventLink(a.Target, a.TenantID)
	}
	if page, ok := map[string]string{"whk": "/endpoints/", "sen": "/sentinels/", "rpl": "/replays/"}[prefix]; ok {
		return page + seg(a.Target)
	}
	return ""
}

func (v *visit) audit() error {
	return listing(v, http.StatusOK, "audit.html", "/v1/audit-log", adminPage[auditEntry]{}, "tenant_id")
}

// systemPage is what runs here.
type systemPage struct {
	Version      string `json:"version"`
	Go           string `json:"go"`
	Platform     string `json:"platform"`
	Store        string `json:"store"`
	StartedAt    stamp  `json:"started_at"`
	Undispatched stamp  `json:"oldest_undispatched_at"`
	Pending      struct {
		Owned     int64 `json:"owned"`
		Due       int64 `json:"due"`
		Waiting   int64 `json:"waiting"`
		Held      int64 `json:"held"`
		OldestDue stamp `json:"oldest_due_at"`
	} `json:"pending"`
	Lanes struct {
		Lanes    int64 `json:"lanes"`
		Queued   int64 `json:"queued"`
		Bytes    int64 `json:"bytes"`
		InFlight int64 `json:"in_flight"`
		Backlog  int64 `json:"backlog"`
		Open     int64 `json:"breakers_open"`
		HalfOpen int64 `json:"breakers_half_open"`
	} `json:"lanes"`

	Nodes []node `json:"-"`
	Busy  []lane `json:"-"`
}

// node is a server that shares the store.
type node struct {
	Name      word  `json:"name"`
	Here      bool  `json:"here"`
	Delivers  bool  `json:"delivers"`
	Lost      bool  `json:"lost"`
	StartedAt stamp `json:"started_at"`
}

func (v *visit) system() error {
	p, err := get[systemPage](v, "/v1/system", nil)
	if err != nil {
		return err
	}
	nodes, err := get[list[node]](v, "/v1/nodes", nil)
	if err != nil {
		return err
	}
	lanes, err := get[list[lane]](v, "/v1/lanes", nil)
	if err != nil {
		return err
	}
	ids := make([]word, len(lanes.Items))
	for i, l := range lanes.Items {
		ids[i] = l.WebhookID
	}
	names := v.names(ids...)
	for i, l := range lanes.Items {
		lanes.Items[i].Endpoint = names[l.WebhookID]
	}
	p.Nodes, p.Busy = nodes.Items, lanes.Items
	return v.show("system.html", p)
}
