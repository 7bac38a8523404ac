package endpointform

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
)

// readEditForm reads the form of an existing endpoint. Unchanged fields get their stored values,
// because the limits, the batch and the destination are each saved as a whole.
func readEditForm(submitted url.Values, e display.Endpoint) endpointForm {
	form, old := forms.Refresh(submitted, storedFields(e))
	f := readEndpointForm(form)
	f.Old = old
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
	line := func(text string) string { return strings.ReplaceAll(format.Inert(text), "\n", "") } // a text input drops line breaks
	d := savedDestinationFields(e)
	fields := map[string]string{
		"url": format.Inert(e.URL), "description": line(e.Description), "subjects": line(format.Join(e.Subjects)),
		"envelope": e.Envelope, "ordering": e.Ordering, "http_method": cmp.Or(e.HTTPMethod, e.Method), "success_statuses": display.JoinStatuses(e.SuccessStatuses),
		"timeout": number(float64(e.Limits.TimeoutMS) / 1000), "rate": number(e.Limits.RatePerSecond), "attempts": number(float64(e.Limits.Attempts)),
		"concurrency": number(float64(e.Limits.Concurrency)), "initial_concurrency": number(float64(e.Limits.InitialConcurrency)),
		"region": d.Region, "auth": d.Auth, "role_arn": d.RoleARN, "event_bus": d.EventBus, "source": d.Source,
		"batch_max_events": "", "batch_max_wait_ms": "",
	}
	if b := e.Batch; b != nil {
		fields["batch_max_events"], fields["batch_max_wait_ms"] = strconv.Itoa(*b.MaxEvents), strconv.Itoa(*b.MaxWaitMS)
	}
	return fields
}

// dropUnchanged removes the settings that the user did not change from a patch.
func dropUnchanged(submitted url.Values, in *endpoints.WebhookPatch) {
	unchanged := func(names ...string) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return forms.ReadField(submitted, name).Changed() })
	}
	if unchanged("description") {
		in.Description = apitypes.Optional[string]{}
	}
	if unchanged("subjects") {
		in.Subjects, in.Clear = apitypes.Optional[[]string]{}, nil
	}
	if unchanged("envelope") {
		in.Envelope = nil
	}
	if unchanged("ordering") {
		in.Ordering = nil
	}
	if unchanged("timeout", "rate", "attempts", "concurrency", "initial_concurrency") {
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
	switch selection := f.selection(); {
	case selection == f.OldTypes:
		in.EventTypes = apitypes.Optional[[]string]{}
	case selection == "":
		return forms.Refused(map[string]string{"event_types": "must have at least one type. To stop events, pause or disable the endpoint. To receive all events, enter *"})
	case f.OldTypes == "" && f.Others == "" && !slices.ContainsFunc(f.Types, ordinary):
		// The form shows * as no selection. Adding operational events must not unsubscribe from all others.
		in.EventTypes = forms.Set(slices.Compact(slices.Sorted(slices.Values(slices.Concat(stored, f.Types)))))
	}
	return nil
}
