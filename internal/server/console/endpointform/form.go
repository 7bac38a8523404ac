package endpointform

import (
	"cmp"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
)

func parseStatuses(text string) (apitypes.Optional[[]int], error) {
	statuses := []int{}
	for _, item := range forms.Split(text) {
		status, err := strconv.Atoi(item)
		if err != nil {
			return apitypes.Optional[[]int]{}, forms.Refused(map[string]string{"success_statuses": "must be status codes such as 302, 409"})
		}
		statuses = append(statuses, status)
	}
	return forms.Set(statuses), nil
}

// endpointForm holds the submitted values, which are shown again unchanged if one is rejected.
type endpointForm struct {
	URL, Description        string
	Types                   []string // the selected event types
	Others                  string   // event types from the text field
	Subjects                string
	Tenant, Partner         string
	AllTenants              bool
	Profile, Envelope       string
	Signature, Ordering     string
	Timeout, Rate, Requests string
	InitialRequests         string
	Attempts                string
	Once                    string
	Pull                    bool // events wait in an inbox
	Session, Urgency        string
	Headers                 []headerRow
	Statuses, Method        string
	Batch                   batchFields
	Preset                  string
	Destination             destinationFields
	Edit                    forms.Edit
}

// formPage is the data of the form's page.
type formPage struct {
	ID          string // empty for a new endpoint
	Form        endpointForm
	Problems    map[string]string // by field
	Problem     string            // an error that concerns the whole form
	Verdict     urlVerdict
	Types       []display.EventType
	Groups      []typeGroup
	Operational []display.EventType // the types that the server itself publishes
	Restricted  bool                // the session may not subscribe to some types, and so not to *
	profilePart
	destinationPart
}

// Multiline reports whether the description needs a textarea, because an input drops line breaks.
func (f endpointForm) Multiline() bool { return strings.Contains(f.Description, "\n") }

// Ticked reports whether an event type is selected.
func (p formPage) Ticked(name string) bool { return slices.Contains(p.Form.Types, name) }

// readEndpointForm reads the form of a new endpoint.
func readEndpointForm(submitted url.Values) endpointForm {
	return readFields(forms.NewEdit(submitted, nil))
}

func readFields(edit forms.Edit) endpointForm {
	q := edit.Values()
	t := func(name string) string { return parse.Trim(q.Get(name)) }
	return endpointForm{URL: t("url"), Description: edit.Get("description"), Types: q["types"], Others: t("other_types"), Subjects: t("subjects"), Tenant: t("tenant_id"), Partner: t("partner_id"),
		Profile: t("profile"), Envelope: t("envelope"), Signature: t("signature"), Ordering: t("ordering"), Timeout: t("timeout"), Rate: t("rate"), Requests: t("concurrency"),
		InitialRequests: t("initial_concurrency"),
		Attempts:        t("attempts"), Once: t("once"), Pull: t("target") == "pull", Session: t("session_id"), Urgency: t("urgency"), Headers: readHeaderRows(q),
		Statuses: t("success_statuses"), Preset: t("preset"), AllTenants: t("scope") == "platform",
		Method: t("http_method"), Batch: readBatchFields(edit), Destination: readDestinationFields(q), Edit: edit}
}

// input returns the settings that creating and editing share, and the form's problems.
func (f endpointForm) input() (endpoints.WebhookPatch, map[string]string) {
	in := endpoints.WebhookPatch{Description: forms.Set(parse.Trim(f.Description)), EventTypes: forms.Set([]string{"*"}), Envelope: forms.NonEmpty(f.Envelope)}
	problems := map[string]string{}
	for field, list := range map[string]string{"event_types": f.Others, "subjects": f.Subjects} {
		if list != "" && len(forms.Split(list)) == 0 {
			problems[field] = "contains only separators: enter a value, or leave it empty for no filter"
		}
	}
	if types := append(withoutCovered(f.Types), forms.Split(f.Others)...); len(types) > 0 {
		in.EventTypes = forms.Set(slices.Compact(slices.Sorted(slices.Values(types))))
	}
	if subjects := forms.Split(f.Subjects); len(subjects) > 0 {
		in.Subjects = forms.Set(subjects)
	} else {
		in.Clear = []string{"subjects"}
	}
	if f.Pull { // the remaining settings apply only to HTTP requests
		return in, problems
	}
	in.URL = &f.URL
	in.Ordering = forms.NonEmpty(f.Ordering)
	in.Limits = forms.Set(f.limits(problems))
	return in, problems
}

// limits reads the numeric fields, and adds their problems. The service checks the ranges.
func (f endpointForm) limits(problems map[string]string) endpoints.Limits {
	read := func(field, text string) float64 {
		n, ok := forms.Number(cmp.Or(text, "0"))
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
	return endpoints.Limits{
		TimeoutMS:     int64(integer("timeout", math.Round(read("timeout", f.Timeout)*1000))),
		RatePerSecond: read("rate", f.Rate),
		Concurrency:   integer("concurrency", read("concurrency", f.Requests)),
		Attempts:      integer("attempts", read("attempts", f.Attempts)),

		InitialConcurrency: integer("initial_concurrency", read("initial_concurrency", f.InitialRequests)),
	}
}

// applySettings adds the settings that are sent only if the form changes them.
func (f endpointForm) applySettings(headers map[string]string, moves bool, in *endpoints.WebhookPatch) (err error) {
	if in.Metadata, err = forms.ParseChange(f.Edit.Change("metadata"), forms.ParseMetadata); err != nil {
		return err
	}
	if f.Pull {
		return nil
	}
	if f.Destination.Type != "" { // the form hides the settings below
		return f.applyHeaders(headers, moves, in)
	}
	if f.Preset != "" {
		in.Transform = forms.Set(display.PresetTransform(f.Preset))
	}
	if in.SuccessStatuses, err = forms.ParseChange(f.Edit.Change("success_statuses"), parseStatuses); err != nil {
		return err
	}
	in.Method = f.Edit.Change("http_method")
	if in.Batch, err = f.Batch.change(); err != nil {
		return err
	}
	return f.applyHeaders(headers, moves, in)
}

// creation combines the shared settings with those that only a new endpoint has.
func (f endpointForm) creation(shared endpoints.WebhookPatch) endpoints.WebhookInput {
	in := endpoints.WebhookInput{Description: shared.Description.Value, EventTypes: shared.EventTypes, Subjects: shared.Subjects.Value, Envelope: f.Envelope,
		Profile: f.Profile, TenantID: f.Tenant, PartnerID: f.Partner, Platform: f.AllTenants}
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
