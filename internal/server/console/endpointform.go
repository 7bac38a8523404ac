package console

import (
	"cmp"
	"errors"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/parse"
	"github.com/surehook/surehook/internal/core/retry"
	"github.com/surehook/surehook/internal/core/svixid"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/profile"
)

// endpointForm is what a person typed; it is shown again as it was when something in
// it is refused.
type endpointForm struct {
	URL, Description        string
	Types                   []string // ticked
	Others                  string   // typed
	Subjects                string
	Tenant, Partner         string
	AllTenants              bool
	Profile, Envelope       string
	Signature, Ordering     string
	Timeout, Rate, Requests string
	Attempts                string
	Once                    string
	Pull                    bool // events wait in an inbox
	Session, Urgency        string
	Headers                 []headerRow
	Statuses, Metadata      editedField
	Preset                  string
	defaultAttempts         int // set by custom retry delays
}

// formPage shows the form.
type formPage struct {
	ID       string // empty: a new endpoint
	Form     endpointForm
	Problems map[string]string // by field
	Problem  string            // of the whole
	Types    []eventType
	Defaults limits // shown as placeholders
}

// Ticked tells whether a type is chosen.
func (p formPage) Ticked(name word) bool { return slices.Contains(p.Form.Types, string(name)) }

// Operational lists the event types that the server itself publishes.
func (formPage) Operational() []eventType { return operationalTypes() }

// OperationalTicked reports whether an operational type is chosen.
func (p formPage) OperationalTicked() bool {
	return slices.ContainsFunc(p.Form.Types, surehook.IsOperational)
}

func operationalTypes() (types []eventType) {
	for _, t := range surehook.OperationalEventTypes() {
		types = append(types, eventType{Name: word(t.Name), Description: word(t.Description), Example: t.Example})
	}
	return types
}

func split(s string) []string {
	return strings.FieldsFunc(s, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// number reads a number that somebody typed. What JSON has no number for, as NaN, is none.
func number(text string) (float64, bool) {
	n, err := strconv.ParseFloat(text, 64)
	return n, err == nil && !math.IsNaN(n) && !math.IsInf(n, 0)
}

func readEndpointForm(q url.Values) endpointForm {
	t := func(name string) string { return parse.Trim(q.Get(name)) }
	return endpointForm{URL: t("url"), Description: t("description"), Types: q["types"], Others: t("other_types"), Subjects: t("subjects"), Tenant: t("tenant_id"), Partner: t("partner_id"),
		Profile: t("profile"), Envelope: t("envelope"), Signature: t("signature"), Ordering: t("ordering"), Timeout: t("timeout"), Rate: t("rate"), Requests: t("concurrency"),
		Attempts: t("attempts"), Once: t("once"), Pull: t("target") == "pull", Session: t("session_id"), Urgency: t("urgency"), Headers: readHeaderRows(q),
		Statuses: readField(q, "success_statuses"), Metadata: readField(q, "metadata"), Preset: t("preset"), AllTenants: t("scope") == "platform"}
}

// input is what the API is asked for.
func (f endpointForm) input() (map[string]any, map[string]string) {
	in, problems := map[string]any{"url": f.URL, "description": f.Description}, map[string]string{}
	for field, list := range map[string]string{"event_types": f.Others, "subjects": f.Subjects} {
		if list != "" && len(split(list)) == 0 {
			problems[field] = "contains only separators: enter a value, or leave it empty for no filter"
		}
	}
	if types := append(slices.Clone(f.Types), split(f.Others)...); len(types) > 0 {
		in["event_types"] = slices.Compact(slices.Sorted(slices.Values(types)))
	} else {
		in["event_types"] = []string{"*"}
	}
	if subjects := split(f.Subjects); len(subjects) > 0 {
		in["subjects"] = subjects
	} else {
		in["subjects"] = nil
	}
	for name, x := range map[string]string{"envelope": f.Envelope, "ordering": f.Ordering} {
		if x != "" {
			in[name] = x
		}
	}
	if f.Pull { // the rest is about requests
		delete(in, "url")
		delete(in, "ordering")
		return in, problems
	}
	limits := map[string]any{}
	limit := func(field, name, text string, scale float64) {
		if text == "" {
			return
		}
		n, ok := number(text)
		if n *= scale; !ok || math.IsInf(n, 0) {
			problems[field] = "must be a number"
			return
		}
		limits[name] = n
		if scale > 1 { // the API has whole ones
			limits[name] = math.Round(n)
		}
	}
	if d, err := parse.Duration(f.Timeout); err == nil { // a bare number means seconds
		f.Timeout = strconv.FormatFloat(d.Seconds(), 'f', -1, 64)
	}
	limit("timeout", "timeout_ms", f.Timeout, 1000)
	limit("rate", "rate_per_second", f.Rate, 1)
	limit("concurrency", "concurrency", f.Requests, 1)
	limit("attempts", "attempts", f.Attempts, 1)
	in["limits"] = limits
	return in, problems
}

// applySettings adds the settings that are sent only if the form changes them.
func (f endpointForm) applySettings(headers map[string]string, in map[string]any) error {
	if err := f.Metadata.apply(in, "metadata", parseMetadata); err != nil || f.Pull {
		return err
	}
	if f.Preset != "" {
		in["transform"] = presetTransform(f.Preset)
	}
	return cmp.Or(f.Statuses.apply(in, "success_statuses", parseStatuses), f.applyHeaders(headers, in))
}

// fields turns the API's names of what it refused into the form's.
func fields(p *problem) map[string]string {
	out := map[string]string{}
	names := map[string]string{"limits.timeout_ms": "timeout", "limits.rate_per_second": "rate", "limits.concurrency": "concurrency", "limits.attempts": "attempts"}
	for _, f := range p.Fields {
		name, _, _ := strings.Cut(f.Path, "[")
		if other, ok := names[name]; ok {
			name = other
		}
		if header, ok := strings.CutPrefix(f.Path, "headers."); ok {
			name, f.Message = "headers", inert(header)+" "+f.Message
		}
		if key, ok := strings.CutPrefix(f.Path, "metadata."); ok {
			name, f.Message = "metadata", key+" "+f.Message
		}
		out[name] = f.Message
	}
	return out
}

// settingsOnOtherPages can conflict with the endpoint form, which has no field for their errors.
var settingsOnOtherPages = []string{"filter", "transform", "oauth2", "basic_auth", "tls", "secondary_signature"}

// form shows the form, new or again.
func (v *visit) form(id string, f endpointForm, err error) error {
	if f.Once == "" {
		f.Once = service.NewToken()
	}
	p := formPage{ID: id, Form: f, Problems: map[string]string{}}
	if defaults, ok := profile.ByName(cmp.Or(f.Profile, v.defaultProfile(f))); ok && (id == "" || f.Profile != "") {
		p.Defaults = limits{TimeoutMS: defaults.Timeout.Milliseconds(), Attempts: cmp.Or(f.defaultAttempts, retry.Attempts(defaults.Retry))}
	}
	status := http.StatusOK
	if err != nil {
		refused, ok := errors.AsType[*problem](err)
		if !ok || refused.Status >= 500 {
			return err
		}
		status, p.Problems, p.Problem = refused.Status, fields(refused), refused.words()
		for path := range p.Problems {
			if name, _, _ := strings.Cut(path, "."); slices.Contains(settingsOnOtherPages, name) {
				p.Problem = refused.Detail
			}
		}
	}
	types, err := get[list[eventType]](v, "/v1/event-types", nil)
	if err != nil {
		return err
	}
	p.Types = types.Items
	if err == nil && status == http.StatusOK && id != "" {
		// Types that aren't in the catalogue go to the text field.
		known := func(name string) bool {
			return slices.ContainsFunc(slices.Concat(p.Types, p.Operational()), func(t eventType) bool { return string(t.Name) == name })
		}
		var others []string
		for _, t := range f.Types {
			if !known(t) && (t != "*" || len(f.Types) > 1) {
				others = append(others, t)
			}
		}
		if len(others) > 0 {
			p.Form.Others = strings.Join(others, ", ")
		}
	}
	return v.showAs(status, "endpoint-form.html", p)
}

func refusedForm(problems map[string]string) error {
	p := &problem{Status: http.StatusBadRequest, Detail: "Correct the errors below and try again."}
	for name, why := range problems {
		p.Fields = append(p.Fields, fieldError(name, why))
	}
	return p
}

// defaultProfile gives the receivers of a Svix application the format that they expect.
func (v *visit) defaultProfile(f endpointForm) string {
	if !f.Pull && svixid.Valid(svixid.App, cmp.Or(v.key.Tenant, f.Tenant)) {
		return profile.Svix.Name
	}
	return profile.Standard.Name
}

func (v *visit) createEndpoint() error {
	f := readEndpointForm(v.r.PostForm)
	in, problems := f.input()
	v.checkScope(f, problems)
	if len(problems) > 0 {
		return v.form("", f, refusedForm(problems))
	}
	f.Profile = cmp.Or(f.Profile, v.defaultProfile(f))
	more := map[string]string{"profile": f.Profile, "signature": f.Signature, "tenant_id": f.Tenant, "partner_id": f.Partner}
	if f.Pull {
		more = map[string]string{"profile": f.Profile, "tenant_id": f.Tenant, "partner_id": f.Partner, "target": "pull", "session_id": f.Session, "urgency": f.Urgency}
	}
	for name, x := range more {
		if x != "" {
			in[name] = x
		}
	}
	if in["subjects"] == nil {
		delete(in, "subjects")
	}
	if err := f.applySettings(nil, in); err != nil {
		return v.form("", f, err)
	}
	var made endpoint
	if err := v.ask(http.MethodPost, "/v1/webhooks", in, &made, v.once()...); err != nil {
		return v.form("", f, err)
	}
	v.r.SetPathValue("id", string(made.ID))
	return v.showEndpoint(http.StatusCreated, endpointPage{Secret: v.first(made.Secret), Again: v.again})
}

func (v *visit) editEndpoint() error {
	e, err := v.endpointOf()
	if err != nil {
		return err
	}
	f := endpointForm{Pull: e.Pulled(), Profile: string(e.Profile), URL: string(e.URL), Description: string(e.Description), Subjects: joined(e.Subjects), Envelope: string(e.Envelope), Ordering: string(e.Ordering)}
	for _, t := range e.EventTypes {
		f.Types = append(f.Types, string(t))
	}
	text := func(n float64) string {
		if n == 0 {
			return ""
		}
		return strconv.FormatFloat(n, 'f', -1, 64)
	}
	f.Timeout, f.Rate, f.Requests, f.Attempts = text(float64(e.Limits.TimeoutMS)/1000), text(e.Limits.Rate), text(float64(e.Limits.Concurrency)), text(float64(e.Limits.Attempts))
	if e.Legacy {
		f.Requests = strconv.Itoa(e.Effective.Concurrency)
	}
	if n := len(e.Limits.WaitsMS); n > 0 {
		f.defaultAttempts = n + 1
	}
	f.Statuses, f.Metadata = savedField(e.ExtraStatuses()), savedField(metadataText(e.Metadata))
	f.Headers = savedHeaderRows(e.Headers)
	return v.form(string(e.ID), f, nil)
}

func (v *visit) saveEndpoint() error {
	id := v.r.PathValue("id")
	f := readEndpointForm(v.r.PostForm)
	in, problems := f.input()
	if len(problems) > 0 {
		return v.form(id, f, refusedForm(problems))
	}
	e, err := v.endpointOf()
	if err != nil {
		return err
	}
	f.Profile = string(e.Profile) // for the hints, if the form is shown again
	if err := f.applySettings(e.Headers, in); err != nil {
		return v.form(id, f, err)
	}
	if len(f.Types) == 0 && f.Others == "" && joined(e.EventTypes) != "*" {
		return v.form(id, f, refusedForm(map[string]string{"event_types": noEventTypes}))
	}
	ordinary := func(name string) bool { return !surehook.IsOperational(name) }
	if joined(e.EventTypes) == "*" && f.Others == "" && !slices.ContainsFunc(f.Types, ordinary) {
		in["event_types"] = append([]string{"*"}, f.Types...) // adding operational events must not unsubscribe from all others
	}
	if f.URL == string(e.URL) {
		delete(in, "url") // it may be hidden in part, and the same one needs no test
	}
	if f.Subjects == parse.Trim(joined(e.Subjects)) {
		delete(in, "subjects") // a subject may contain the separators
	}
	if f.Envelope == string(e.Envelope) {
		delete(in, "envelope") // a profile may have one of its own for the standard one
	}
	if l, ok := in["limits"].(map[string]any); ok && len(e.Limits.WaitsMS) > 0 {
		l["waits_ms"] = e.Limits.WaitsMS // the form doesn't show them
	}
	if l, ok := in["limits"].(map[string]any); ok && e.Legacy {
		switch f.Requests {
		case strconv.Itoa(e.Effective.Concurrency):
			delete(l, "concurrency") // unchanged, so it does not become a chosen cap
		case "", "0":
			in["concurrency"] = 0
		}
	}
	if err := v.ask(http.MethodPatch, "/v1/webhooks/"+seg(id), in, nil); err != nil {
		return v.form(id, f, err)
	}
	return v.redirect("/endpoints/" + seg(id) + "?done=saved")
}
