package console

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/service"
)

func (s *site) adminRoutes() {
	s.page("POST", "/event-types", (*visit).saveType)
	s.page("POST", "/event-types/{name}/delete", (*visit).deleteType)
	s.tenantRoutes()
	s.page("GET", "/partners", (*visit).partners)
	s.page("POST", "/partners", (*visit).savePartner)
	s.page("POST", "/partners/{id}/delete", func(v *visit) error { return v.remove(v.svc.DeletePartner, v.showPartners, "/partners?done=deleted") })
	s.page("GET", "/keys", (*visit).keys)
	s.page("POST", "/keys", (*visit).makeKey)
	s.page("POST", "/keys/{id}/revoke", func(v *visit) error { return v.remove(v.svc.RevokeKey, v.showKeys, "/keys?done=key") })
	s.page("GET", "/audit", (*visit).audit)
	s.page("GET", "/usage", (*visit).usage)
	s.page("GET", "/sources", (*visit).sources)
	s.page("GET", "/sources/{name}", (*visit).source)
	s.page("GET", "/system", (*visit).system)
}

// sure tells whether the box was ticked that stands beside what can't be undone.
func (v *visit) sure() bool { return v.r.PostForm.Get("sure") == "yes" }

// showAdmin responds with a listing and the state of its form.
type showAdmin func(status int, form adminForm) error

// remove deletes the object in the path if the form confirms it.
func (v *visit) remove(useCase func(context.Context, *service.Principal, service.ByID) error, show showAdmin, then string) error {
	if !v.sure() {
		return show(http.StatusBadRequest, adminForm{Unsure: true})
	}
	if err := callNoResult(v, useCase, v.byID()); err != nil {
		return err
	}
	return v.redirect(then)
}

// adminPage is a listing with a form to add to it.
type adminPage[T any] struct {
	service.List[T]
	adminForm
	More  string
	Query url.Values
}

// adminForm is the state of that form.
type adminForm struct {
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
func (p adminForm) In(name string) string { return p.Form.Get(name) }

// Chosen tells whether a box was ticked.
func (p adminForm) Chosen(name, value string) bool {
	for _, x := range p.Form[name] {
		if x == value {
			return true
		}
	}
	return false
}

func showListing[T any](v *visit, status int, page string, list func(context.Context, *service.Principal, service.Listing) (*service.List[T], error), form adminForm) error {
	if form.Form == nil {
		form.Form = url.Values{"once": {service.NewToken()}}
	}
	l, err := call(v, list, v.listing(rows))
	if err != nil {
		return err
	}
	return v.showAs(status, page, adminPage[T]{List: l, adminForm: form, More: more(nil, l.Next)})
}

func (v *visit) showPartners(status int, form adminForm) error {
	return showListing(v, status, "partners.html", v.svc.ListPartners, form)
}

func (v *visit) showKeys(status int, form adminForm) error {
	return showListing(v, status, "keys.html", v.svc.ListKeys, form)
}

// formID reads the ID of a tenant or partner that a form saves.
func formID(form url.Values) (service.ByID, error) {
	id := strings.TrimSpace(form.Get("id"))
	switch id {
	case "":
		return service.ByID{}, refusedForm(map[string]string{"id": "is required"})
	case ".", "..": // no link could lead to it
		return service.ByID{}, refusedForm(map[string]string{"id": "is invalid"})
	}
	return service.ByID{ID: id}, nil
}

// showRefused shows a listing with its form as it was typed, and what is wrong with it.
func (v *visit) showRefused(show showAdmin, err error) error {
	refused, ok := errors.AsType[*problem](err)
	if !ok || refused.Status >= 500 {
		return err
	}
	return show(refused.Status, adminForm{Form: v.r.PostForm, Problems: fields(refused), Problem: refused.words()})
}

func (v *visit) partners() error {
	return v.showPartners(http.StatusOK, adminForm{})
}

func (v *visit) savePartner() error {
	f := v.r.PostForm
	id, err := formID(f)
	if err != nil {
		return v.showRefused(v.showPartners, err)
	}
	in := service.PartnerInput{Status: strings.TrimSpace(f.Get("status"))}
	if name := strings.TrimSpace(f.Get("name")); name != "" {
		in.Name = set(name)
	}
	if _, err := call(v, v.svc.PutPartner, service.PutPartnerRequest{ByID: id, Body: in}); err != nil {
		return v.showRefused(v.showPartners, err)
	}
	return v.redirect("/partners?done=saved")
}

func (v *visit) keys() error {
	return v.showKeys(http.StatusOK, adminForm{})
}

// makeKey makes a key, and shows it this once.
func (v *visit) makeKey() error {
	f := v.r.PostForm
	perms := append(append([]string{}, f["permissions"]...), split(f.Get("others"))...)
	if len(perms) == 0 {
		return v.showRefused(v.showKeys, refusedForm(map[string]string{"none": "Select at least one permission."}))
	}
	for _, scope := range []string{"tenant_id", "partner_id"} {
		if f.Get(scope) != "" && strings.TrimSpace(f.Get(scope)) == "" { // it must not become a platform key
			return v.showRefused(v.showKeys, invalidField(scope, "must not be empty"))
		}
	}
	in := service.KeyInput{Permissions: perms, Name: strings.TrimSpace(f.Get("name")),
		TenantID: strings.TrimSpace(f.Get("tenant_id")), PartnerID: strings.TrimSpace(f.Get("partner_id"))}
	made, err := call(v, v.svc.CreateKey, service.CreateKeyRequest{Idempotency: v.once(), Body: in})
	if err != nil {
		return v.showRefused(v.showKeys, err)
	}
	return v.showKeys(http.StatusCreated, adminForm{Secret: v.first(made.Key), Again: v.again, For: made.Name})
}

// auditEntry is one change.
type auditEntry service.AuditView

// Said is what an entry adds, in words: "changed: url, paused · paused: true".
func (a auditEntry) Said() string {
	var x map[string]json.RawMessage
	if json.Unmarshal(a.Details, &x) != nil {
		return string(a.Details)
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
	return strings.Join(out, " · ")
}

// Link is the page of what was changed; empty: it has none.
func (a auditEntry) Link() string {
	prefix, _, _ := strings.Cut(a.Target, "_")
	if prefix == "evt" {
		return eventLink(a.Target, string(a.TenantID))
	}
	if page, ok := map[string]string{"whk": "/endpoints/", "sen": "/sentinels/", "rpl": "/replays/"}[prefix]; ok {
		return page + seg(a.Target)
	}
	return ""
}

func (v *visit) audit() error {
	shown := only(v.r.URL.Query(), "tenant_id")
	l, err := call(v, v.svc.ListAudit, service.ListAuditRequest{Listing: v.listing(rows), TenantID: shown.Get("tenant_id")})
	if err != nil {
		return err
	}
	entries := mapItems(l, func(a service.AuditView) auditEntry { return auditEntry(a) })
	return v.show("audit.html", adminPage[auditEntry]{List: entries, Query: shown, More: more(shown, l.Next)})
}

// systemPage is what runs here.
type systemPage struct {
	Status service.SystemStatus
	Nodes  []service.NodeView
	Busy   []busyQueue
	Email  service.EmailFailures
}

// busyQueue is one of this node's busiest endpoint queues.
type busyQueue struct {
	service.LaneView
	Endpoint *endpoint // nil if it was deleted
}

func (v *visit) system() error {
	status, err := call(v, v.svc.GetSystemStatus, service.NoInput{})
	if err != nil {
		return err
	}
	nodes, err := call(v, v.svc.ListNodes, service.NoInput{})
	if err != nil {
		return err
	}
	lanes, err := call(v, v.svc.ListQueues, service.NoInput{})
	if err != nil {
		return err
	}
	ids := make([]string, len(lanes.Items))
	for i, l := range lanes.Items {
		ids[i] = string(l.WebhookID)
	}
	names := v.names(ids...)
	email, err := call(v, v.svc.ListEmailFailures, service.EmailFailuresRequest{})
	if err != nil {
		return err
	}
	p := systemPage{Status: status, Nodes: nodes.Items, Email: email}
	for _, l := range lanes.Items {
		p.Busy = append(p.Busy, busyQueue{l, names[string(l.WebhookID)]})
	}
	return v.show("system.html", p)
}
