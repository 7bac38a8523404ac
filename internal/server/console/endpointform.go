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
	Method                  editedField
	Batch                   batchFields
	Preset                  string
	Destination             destinationFields
	defaultAttempts         int // set by custom retry delays
}

// formPage shows the form.
type formPage struct {
	DefaultProfile string // of a new endpoint
	ChoosesProfile bool   // the form has a field for the profile

	ID       string // empty: a new endpoint
	Form     endpointForm
	Problems map[string]string // by field
	Problem  string            // of the whole
	Types    []eventType
	Groups   []typeGroup
	Defaults limits // shown as placeholders
	destinationPart
}

// Ticked tells whether a type is chosen.
func (p formPage) Ticked(name string) bool { return slices.Contains(p.Form.Types, name) }

// Operational lists the event types that the server itself publishes.
func (formPage) Operational() []eventType { return operationalTypes() }

// OperationalTicked reports whether an operational type is chosen.
func (p formPage) OperationalTicked() bool {
	return slices.ContainsFunc(p.Form.Types, surehook.IsOperational)
}

func operationalTypes() (types []eventType) {
	for _, t := range surehook.OperationalEventTypes() {
		types = append(types, eventType{Name: t.Name, EventTypeInput: service.EventTypeInput{Description: t.Description, Example: t.Example}})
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
		Statuses: readField(q, "success_statuses"), Metadata: readField(q, "metadata"), Preset: t("preset"), AllTenants: t("scope") == "platform",
		Method: readField(q, "http_method"), Batch: readBatchFields(q), Destination: readDestinationFields(q)}
}

// input returns the settings that creating and editing share, and the form's problems.
func (f endpointForm) input() (service.WebhookPatch, map[string]string) {
	in := service.WebhookPatch{Description: set(f.Description), EventTypes: set([]string{"*"}), Subjects: null[[]string](), Envelope: nonEmpty(f.Envelope)}
	problems := map[string]string{}
	for field, list := range map[string]string{"event_types": f.Others, "subjects": f.Subjects} {
		if list != "" && len(split(list)) == 0 {
			problems[field] = "contains only separators: enter a value, or leave it empty for no filter"
		}
	}
	if types := append(withoutCovered(f.Types), split(f.Others)...); len(types) > 0 {
		in.EventTypes = set(slices.Compact(slices.Sorted(slices.Values(types))))
	}
	if subjects := split(f.Subjects); len(subjects) > 0 {
		in.Subjects = set(subjects)
	}
	if f.Pull { // the rest is about requests
		return in, problems
	}
	in.URL = &f.URL
	in.Ordering = nonEmpty(f.Ordering)
	in.Limits = set(f.limits(problems))
	return in, problems
}

// limits reads the numeric fields, and adds their problems. The service checks the ranges.
func (f endpointForm) limits(problems map[string]string) service.Limits {
	read := func(field, text string) float64 {
		n, ok := number(cmp.Or(text, "0"))
		if !ok {
			problems[field] = "must be a number"
			return 0
		}
		return n
	}
	integer := func(field string, n float64) int {
		if n != math.Trunc(n) {
			problems[field] = "must be a whole number"
		}
		return int(max(math.MinInt32, min(n, math.MaxInt32))) // still out of range, without overflow
	}
	if d, err := parse.Duration(f.Timeout); err == nil { // a bare number means seconds
		f.Timeout = strconv.FormatFloat(d.Seconds(), 'f', -1, 64)
	}
	return service.Limits{
		TimeoutMS:     int64(integer("timeout", math.Round(read("timeout", f.Timeout)*1000))),
		RatePerSecond: read("rate", f.Rate),
		Concurrency:   integer("concurrency", read("concurrency", f.Requests)),
		Attempts:      integer("attempts", read("attempts", f.Attempts)),
	}
}

// applySettings adds the settings that are sent only if the form changes them.
func (f endpointForm) applySettings(headers map[string]string, in *service.WebhookPatch) (err error) {
	if in.Metadata, err = parseChange(f.Metadata.change(), parseMetadata); err != nil {
		return err
	}
	if f.Pull {
		return nil
	}
	if f.Destination.Type != "" { // the form hides the settings below
		return f.applyHeaders(headers, in)
	}
	if f.Preset != "" {
		in.Transform = set(presetTransform(f.Preset))
	}
	if in.SuccessStatuses, err = parseChange(f.Statuses.change(), parseStatuses); err != nil {
		return err
	}
	in.Method = f.Method.change()
	if in.Batch, err = f.Batch.change(); err != nil {
		return err
	}
	return f.applyHeaders(headers, in)
}

// creation combines the shared settings with those that only a new endpoint has.
func (f endpointForm) creation(shared service.WebhookPatch) service.WebhookInput {
	in := service.WebhookInput{Description: f.Description, EventTypes: shared.EventTypes, Subjects: shared.Subjects.Value, Envelope: f.Envelope,
		Profile: f.Profile, TenantID: f.Tenant, PartnerID: f.Partner}
	in.Metadata = shared.Metadata.Value
	if f.Pull {
		in.Target = "pull"
		in.SessionID = f.Session
		in.Urgency = f.Urgency
		return in
	}
	in.URL = f.URL
	in.Signature = f.Signature
	in.Ordering = f.Ordering
	in.Limits = &shared.Limits.Value
	in.Transform = shared.Transform.Value
	in.SuccessStatuses = shared.SuccessStatuses.Value
	in.Headers = shared.Headers.Value
	in.Method = shared.Method.Value
	in.Destination = f.Destination.input()
	if shared.Batch.Value.MaxEvents != nil {
		in.Batch = &shared.Batch.Value
	}
	return in
}

// fields turns the API's names of what it refused into the form's.
func fields(p *problem) map[string]string {
	out := map[string]string{}
	names := map[string]string{"limits.timeout_ms": "timeout", "limits.rate_per_second": "rate", "limits.concurrency": "concurrency", "limits.attempts": "attempts"}
	for _, f := range p.Errors {
		name, _, _ := strings.Cut(f.Path, "[")
		if other, ok := names[name]; ok {
			name = other
		}
		if header, ok := strings.CutPrefix(f.Path, "headers."); ok {
			name, f.Message = "headers", header+" "+f.Message
		}
		if key, ok := strings.CutPrefix(f.Path, "metadata."); ok {
			name, f.Message = "metadata", key+" "+f.Message
		}
		out[name] = f.Message
	}
	return out
}

// settingsOnOtherPages can conflict with the endpoint form, which has no field for their errors.
var settingsOnOtherPages = []string{"filter", "transform", "request_transform", "oauth2", "basic_auth", "tls", "secondary_signature"}

// form shows the form, new or again.
func (v *visit) form(id string, f endpointForm, err error) error {
	if f.Once == "" {
		f.Once = service.NewToken()
	}
	p := formPage{ID: id, Form: f, Problems: map[string]string{}}
	p.ChoosesProfile = id == "" && !v.portal()
	p.DefaultProfile = cmp.Or(v.applicationProfile(f), v.svc.DefaultProfile())
	if defaults, ok := profile.ByName(cmp.Or(f.Profile, p.DefaultProfile)); ok && (id == "" || f.Profile != "") {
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
	if err := v.addDestination(&p); err != nil {
		return err
	}
	types, err := v.eventTypes()
	if err != nil {
		return err
	}
	p.Types = types
	p.Groups = groupTypes(types)
	p.proposeGroups()
	if status == http.StatusOK && id != "" {
		// Types that aren't in the catalogue go to the text field.
		var others []string
		for _, t := range f.Types {
			if !p.offers(t) && (t != "*" || len(f.Types) > 1) {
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
		p.Errors = append(p.Errors, fieldError(name, why))
	}
	return p
}

// applicationProfile gives the receivers of a Svix application the format that they expect.
// For other tenants it returns "", which leaves the choice to the engine.
func (v *visit) applicationProfile(f endpointForm) string {
	if !f.Pull && svixid.Valid(svixid.App, cmp.Or(v.key.Tenant, f.Tenant)) {
		return profile.Svix.Name
	}
	return ""
}

func (v *visit) createEndpoint() error {
	f := readEndpointForm(v.r.PostForm)
	in, problems := f.input()
	v.checkScope(f, problems)
	if len(problems) > 0 {
		return v.form("", f, refusedForm(problems))
	}
	f.Profile = cmp.Or(f.Profile, v.applicationProfile(f))
	if err := f.applySettings(nil, &in); err != nil {
		return v.form("", f, err)
	}
	made, err := call(v, v.svc.CreateWebhook, service.CreateWebhookRequest{Idempotency: v.once(), Body: f.creation(in)})
	if err != nil {
		return v.form("", f, err)
	}
	v.r.SetPathValue("id", made.ID)
	p := endpointPage{Secret: v.first(made.Secret), Again: v.again}
	if endpoint(made.WebhookView).Kind().Unsigned {
		p = endpointPage{}
	}
	if v.r.PostForm.Has("test") {
		v.testSaved(&p)
	}
	return v.showEndpoint(http.StatusCreated, p)
}

func (v *visit) editEndpoint() error {
	e, err := v.endpointOf()
	if err != nil {
		return err
	}
	f := endpointForm{Pull: e.Pulled(), Profile: e.Profile, URL: inert(e.URL), Description: inert(e.Description), Subjects: inert(joined(e.Subjects)),
		Envelope: e.Envelope, Ordering: e.Ordering, Types: e.EventTypes}
	text := func(n float64) string {
		if n == 0 {
			return ""
		}
		return strconv.FormatFloat(n, 'f', -1, 64)
	}
	f.Timeout, f.Rate, f.Requests, f.Attempts = text(float64(e.Limits.TimeoutMS)/1000), text(e.Limits.RatePerSecond), text(float64(e.Limits.Concurrency)), text(float64(e.Limits.Attempts))
	if e.Legacy {
		f.Requests = strconv.Itoa(e.Effective.Concurrency)
	}
	if n := len(e.Limits.WaitsMS); n > 0 {
		f.defaultAttempts = n + 1
	}
	f.Statuses, f.Metadata = savedField(e.ExtraStatuses()), savedField(metadataText(e.Metadata))
	f.Method = savedField(cmp.Or(e.HTTPMethod, e.Method))
	f.Batch = savedBatchFields(e.Batch)
	f.Headers = savedHeaderRows(e.Headers)
	f.Destination = savedDestinationFields(e)
	return v.form(e.ID, f, nil)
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
	f.Profile = e.Profile // for the hints, if the form is shown again
	f.applyDestination(e, &in)
	if err := f.applySettings(e.Headers, &in); err != nil {
		return v.form(id, f, err)
	}
	if len(f.Types) == 0 && f.Others == "" && joined(e.EventTypes) != "*" {
		return v.form(id, f, refusedForm(map[string]string{"event_types": noEventTypes}))
	}
	ordinary := func(name string) bool { return !surehook.IsOperational(name) }
	if joined(e.EventTypes) == "*" && f.Others == "" && !slices.ContainsFunc(f.Types, ordinary) {
		in.EventTypes = set(append([]string{"*"}, f.Types...)) // adding operational events must not unsubscribe from all others
	}
	if f.URL == inert(e.URL) {
		in.URL = nil // it may be hidden in part, and the same one needs no test
	}
	if f.Subjects == parse.Trim(inert(joined(e.Subjects))) {
		in.Subjects = service.Optional[[]string]{} // a subject may contain the separators
	}
	if f.Envelope == e.Envelope {
		in.Envelope = nil // a profile may have one of its own for the standard one
	}
	if in.Limits.Set && len(e.Limits.WaitsMS) > 0 {
		in.Limits.Value.WaitsMS = e.Limits.WaitsMS // the form doesn't show them
	}
	if in.Limits.Set && e.Legacy {
		switch f.Requests {
		case strconv.Itoa(e.Effective.Concurrency):
			in.Limits.Value.Concurrency = 0 // unchanged, so it does not become a chosen cap
		case "", "0":
			in.Concurrency = new(0)
		}
	}
	if _, err := call(v, v.svc.UpdateWebhook, service.UpdateWebhookRequest{ByWebhook: v.byWebhook(), Body: in}); err != nil {
		return v.form(id, f, err)
	}
	if !v.r.PostForm.Has("test") {
		return v.redirect("/endpoints/" + seg(id) + "?done=saved")
	}
	p := endpointPage{Saved: true}
	v.testSaved(&p)
	return v.showEndpoint(http.StatusOK, p)
}
