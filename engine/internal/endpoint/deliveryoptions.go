package endpoint

import (
	"cmp"
	"fmt"
	"net/http"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/event/bodyformat"
	"github.com/surehook/surehook/profile"
)

// StoredMethod returns the form of a method that endpoints store, in which POST is empty.
func StoredMethod(method string) string {
	if method == http.MethodPost {
		return ""
	}
	return method
}

// checkDeliveryOptions validates the method, batch and body format of an endpoint as it
// would be stored, together with the settings that exclude them. was is nil for a new endpoint.
func checkDeliveryOptions(ep, was *surehook.Endpoint) error {
	if err := cmp.Or(checkMethod(ep.Method), checkBatch(ep.Batch), CheckCombination(ep)); err != nil {
		return err
	}
	if singleJSONPostReason(ep) != "" && ignoresBodyFormat(ep) && !ignoresBodyFormat(was) { // an earlier release may have stored it
		return surehook.Invalid("transform", "cannot be combined with a Content-Type header that is not JSON: "+oneJSONPost(ep))
	}
	if ep.Batch.Enabled() && bodyformat.Parse(bodyformat.ContentType(ep)).Kind != bodyformat.JSON {
		return surehook.Invalid("batch", "cannot be combined with a Content-Type header that is not JSON, because a batch is a JSON array")
	}
	return nil
}

// CheckCombination rejects a setting that the endpoint's target, its profile or another
// setting excludes.
func CheckCombination(ep *surehook.Endpoint) error {
	name := endpointsettings.ShapingRequests(ep)
	if reason := singleJSONPostReason(ep); name != "" && reason != "" {
		return surehook.Invalid(name, reason)
	}
	return endpointsettings.CheckExclusions(ep)
}

// singleJSONPostReason returns why an endpoint can have no delivery options, or "" if it can.
func singleJSONPostReason(ep *surehook.Endpoint) string {
	if ep.Pulled() {
		return notForPull
	}
	if p, _ := profile.ByName(ep.Profile); p.SingleJSONPost {
		return "must be omitted: " + oneJSONPost(ep)
	}
	return ""
}

func oneJSONPost(ep *surehook.Endpoint) string {
	return "the " + ep.Profile + " profile sends one JSON POST request per event"
}

// ignoresBodyFormat reports whether an endpoint asks for a format that its profile does not allow.
func ignoresBodyFormat(ep *surehook.Endpoint) bool {
	return ep != nil && bodyformat.Requested(ep) != bodyformat.Of(ep)
}

func checkMethod(method string) error {
	switch method {
	case "", http.MethodPut, http.MethodPatch, http.MethodDelete:
		return nil
	}
	return surehook.Invalid("method", "must be POST, PUT, PATCH or DELETE")
}

func checkBatch(b surehook.Batch) error {
	switch {
	case b == surehook.Batch{}:
		return nil
	case b.MaxEvents < 1 || b.MaxEvents > surehook.MaxBatchEvents:
		return surehook.Invalid("batch.max_events", fmt.Sprintf("must be 1 to %d", surehook.MaxBatchEvents))
	case b.MaxWait < 0 || b.MaxWait > surehook.MaxBatchWait:
		return surehook.Invalid("batch.max_wait_ms", fmt.Sprintf("must be 0 to %d", surehook.MaxBatchWait.Milliseconds()))
	}
	return nil
}
