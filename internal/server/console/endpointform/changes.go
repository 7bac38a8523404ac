package endpointform

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
)

// selectionField stands for the checkboxes and the text field of the event types, which are compared as a whole.
const selectionField = "event_types"

// readEditForm reads the form of an existing endpoint. Unchanged fields get their stored values,
// because the limits, the batch and the destination are each saved as a whole. types are the
// endpoint's event types that the form shows.
func readEditForm(submitted url.Values, e display.Endpoint, types []string) endpointForm {
	if format.Join(types) == "*" { // the form shows this as no selection
		types = nil
	}
	stored := storedFields(e)
	stored[selectionField] = endpointForm{Types: types}.selection()
	submitted = submitted.Clone()
	submitted.Set(selectionField, readEndpointForm(submitted).selection())
	f := readFields(forms.NewEdit(submitted, stored))
	if !f.Edit.Changed(selectionField) {
		f.Types, f.Others = types, ""
	}
	return f
}

// storedFields returns an endpoint's settings as a browser submits them from an unchanged form.
func storedFields(e display.Endpoint) map[string]string {
	number := func(n float64) string {
		if n == 0 {
			return ""
		}
		return strconv.FormatFloat(n, 'f', -1, 64)
	}
	d := savedDestinationFields(e)
	fields := map[string]string{
		"url": format.Inert(e.URL), "description": format.Inert(forms.UnixNewlines.Replace(e.Description)), "subjects": forms.Line(format.Join(e.Subjects)),
		"envelope": e.Envelope, "ordering": e.Ordering, "http_method": cmp.Or(e.HTTPMethod, e.Method), "success_statuses": display.JoinStatuses(e.SuccessStatuses),
		"timeout": number(float64(e.Limits.TimeoutMS) / 1000), "rate": number(e.Limits.RatePerSecond), "attempts": number(float64(e.Limits.Attempts)),
		"concurrency": number(float64(e.Limits.Concurrency)), "initial_concurrency": number(float64(e.Limits.InitialConcurrency)),
		"region": d.Region, "auth": d.Auth, "role_arn": d.RoleARN, "event_bus": d.EventBus, "source": d.Source,
		"batch_max_events": "", "batch_max_wait_ms": "", "metadata": forms.MetadataText(e.Metadata),
	}
	if b := e.Batch; b != nil {
		fields["batch_max_events"], fields["batch_max_wait_ms"] = strconv.Itoa(*b.MaxEvents), strconv.Itoa(*b.MaxWaitMS)
	}
	return fields
}

// dropUnchanged removes the settings that the user did not change from a patch.
func dropUnchanged(edit forms.Edit, in *endpoints.WebhookPatch) {
	if !edit.Changed("description") {
		in.Description = apitypes.Optional[string]{}
	}
	if !edit.Changed("subjects") {
		in.Subjects, in.Clear = apitypes.Optional[[]string]{}, nil
	}
	if !edit.Changed("envelope") {
		in.Envelope = nil
	}
	if !edit.Changed("ordering") {
		in.Ordering = nil
	}
	if !edit.Changed("timeout", "rate", "attempts", "concurrency", "initial_concurrency") {
		in.Limits = apitypes.Optional[endpoints.Limits]{}
	}
}

// selection returns the event types of the checkboxes and the text field in a canonical form.
// It ignores types that a pattern includes, because the page's script selects them too.
func (f endpointForm) selection() string {
	types := withoutCovered(forms.Split(format.Join(f.Types) + "," + f.Others))
	slices.Sort(types)
	return format.Join(slices.Compact(types))
}

// applyTypes adjusts the event types of an existing endpoint's patch.
func (f endpointForm) applyTypes(stored []string, in *endpoints.WebhookPatch) error {
	ordinary := func(name string) bool { return !surehook.IsOperational(name) }
	switch {
	case !f.Edit.Changed(selectionField):
		in.EventTypes = apitypes.Optional[[]string]{}
	case f.selection() == "":
		return forms.Refused(map[string]string{"event_types": "must have at least one type. To stop events, pause or disable the endpoint. To receive all events, enter *"})
	case format.Join(stored) == "*" && f.Others == "" && !slices.ContainsFunc(f.Types, ordinary):
		// The form shows * as no selection. Adding operational events must not unsubscribe from all others.
		in.EventTypes = forms.Set(slices.Compact(slices.Sorted(slices.Values(slices.Concat(stored, f.Types)))))
	}
	return nil
}

// problemPaths has the fields whose problems the form finds under the API's name for them.
var problemPaths = map[string]string{
	"http_method": "method", "batch_max_events": "batch.max_events", "batch_max_wait_ms": "batch.max_wait_ms",
	"region": "destination.region", "auth": "destination.auth", "role_arn": "destination.role_arn",
	"event_bus": "destination.event_bus", "source": "destination.source",
}

// checkConflicts is Edit.Check, with each error beside its field.
func (f endpointForm) checkConflicts() error {
	err := f.Edit.Check()
	if refused, ok := forms.InvalidInput(err); ok {
		for i, field := range refused.Errors {
			refused.Errors[i].Path = cmp.Or(problemPaths[field.Path], field.Path)
		}
	}
	return err
}
