package destination

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
)

const (
	defaultSource = "surehook"
	maxEntry      = 1<<20 - 1 // bytes
	maxDetailType = 128
	entryTimeSize = 14 // what AWS counts for an entry's time

	serviceURLForm = "the service endpoint without a path, such as https://events.us-east-1.amazonaws.com; the event bus is a separate setting"
)

// resourceAttributes travel in an entry's resources, because EventBridge has no
// attributes. The signature is of no use there: EventBridge rewrites the body.
var resourceAttributes = []string{"webhook-id", "webhook-test", "surehook-tenant", "surehook-sequence"}

func checkServiceURL(u *url.URL) error {
	if len(segments(u)) > 0 {
		return wrongURL(serviceURLForm)
	}
	return nil
}

type entry struct {
	EventBusName string
	Source       string
	DetailType   string
	Detail       string
	Resources    []string `json:",omitempty"`
	Time         int64
}

func (e *entry) size() int {
	size := entryTimeSize + len(e.Source) + len(e.DetailType) + len(e.Detail)
	for _, resource := range e.Resources {
		size += len(resource)
	}
	return size
}

func putEvents(d *surehook.Destination, u *url.URL, m *Message) (*Request, error) {
	if !isJSONObject(m.Body) {
		return nil, rejected("the body is not a JSON object, which EventBridge requires; use the standard envelope, or a transform that returns a map")
	}
	e := entry{
		EventBusName: d.EventBus,
		Source:       cmp.Or(d.Source, defaultSource),
		DetailType:   m.Event.Type[:min(len(m.Event.Type), maxDetailType)],
		Detail:       string(m.Body),
		Time:         m.Event.OccurredAt.Unix(),
	}
	for _, f := range entryResources(m) {
		e.Resources = append(e.Resources, f.Name+"="+f.Value)
	}
	if size := e.size(); size > maxEntry {
		return nil, tooLarge("EventBridge", size, maxEntry)
	}
	return jsonRequest(u, "1.1", "AWSEvents.PutEvents", map[string][]entry{"Entries": {e}})
}

func entryResources(m *Message) []egress.Field {
	return slices.DeleteFunc(attributesOf(m.Header), func(f egress.Field) bool { return !slices.Contains(resourceAttributes, f.Name) })
}

func isJSONObject(body []byte) bool {
	if !bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")) {
		return false
	}
	return utf8.Valid(body) && json.Valid(body)
}

func putEventsFailure(_ *Message, res *egress.Result) *serviceError {
	var output struct {
		FailedEntryCount int
		Entries          []struct {
			EventID      string `json:"EventId"`
			ErrorCode    string
			ErrorMessage string
		}
	}
	if err := json.Unmarshal(res.Body, &output); err != nil {
		return &serviceError{}
	}
	if len(output.Entries) != 1 {
		return &serviceError{}
	}
	result := output.Entries[0]
	switch {
	case result.ErrorCode != "":
		return newServiceError(result.ErrorCode, result.ErrorMessage)
	case output.FailedEntryCount > 0, result.EventID == "":
		return &serviceError{}
	}
	return nil
}

// BusRequest returns the request that checks whether an EventBridge destination's bus
// exists. PutEvents reports success for a missing bus, and discards the event.
func BusRequest(d *surehook.Destination, endpointURL string) (*Request, error) {
	u, err := parseURL(endpointURL)
	if err != nil {
		return nil, err
	}
	return jsonRequest(u, "1.1", "AWSEvents.DescribeEventBus", map[string]string{"Name": d.EventBus})
}

// BusCheck interprets the result of a BusRequest. It reports that the bus is missing,
// or returns a warning if that is unknown.
func BusCheck(res *egress.Result) (missing bool, warning string) {
	const unchecked = "could not check that the event bus exists, and EventBridge discards events for a missing bus: "
	if res.Code == surehook.OK {
		if gjson.GetBytes(res.Body, "Arn").Str == "" && gjson.GetBytes(res.Body, "Name").Str == "" {
			return false, unchecked + "the response to DescribeEventBus names no bus"
		}
		return false, ""
	}
	code := responseError(res).code
	if code == busNotFound {
		return true, ""
	}
	if causes[code] == accessDenied {
		return false, unchecked + "allow events:DescribeEventBus on the bus"
	}
	return false, unchecked + strings.TrimSpace("DescribeEventBus "+res.Err+" "+code)
}

func busARN(d *surehook.Destination, _ *url.URL) string {
	if strings.HasPrefix(d.EventBus, "arn:") {
		return d.EventBus
	}
	return regionalARN("events", d.Region, accountOf(d.RoleARN), "event-bus/"+cmp.Or(d.EventBus, "BUS"))
}
