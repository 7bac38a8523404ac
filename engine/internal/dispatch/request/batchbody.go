package request

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/rawjson"
)

// CloudEvents extension attributes that replace headers in a batch.
const (
	extensionID       = "surehookid"
	extensionType     = "surehooktype"
	extensionTenant   = "surehooktenant"
	extensionSequence = "surehooksequence"
)

// BatchBody builds the JSON array of a batch.
type BatchBody struct {
	array   []byte    // Finish adds the closing bracket
	events  []string  // the tenant and webhook-id of each element
	records [][]byte  // the request record of each element, as if it had been sent alone
	name    batchName // set by Finish
}

// elementOverhead is the usual size in bytes of an element without its data.
const elementOverhead = 160

// NewBatchBody returns an empty body with room for this many events and bytes of event data.
func NewBatchBody(events, dataBytes int) *BatchBody {
	size := min(dataBytes+events*elementOverhead, surehook.MaxBatchBytes)
	return &BatchBody{array: make([]byte, 0, size), events: make([]string, 0, events), records: make([][]byte, 0, events)}
}

// Len returns the number of events.
func (b *BatchBody) Len() int { return len(b.events) }

// Add appends an event, and reports whether it fitted. The first one always does.
func (b *BatchBody) Add(r *Route, p *Parcel) bool { return b.add(r, p.event, r.body(p, nil)) }

func (b *BatchBody) add(r *Route, ev *surehook.Event, body []byte) bool {
	separator := byte(',')
	if b.Len() == 0 {
		separator = '['
	}
	array := r.appendElement(append(b.array, separator), ev, body)
	if b.Len() > 0 && len(array)+len("]") > surehook.MaxBatchBytes {
		return false
	}
	b.array = array
	b.events = append(b.events, ev.WebhookID(r.Scope())+"."+ev.Tenant)
	b.records = append(b.records, r.requestRecord(body))
	return true
}

// Finish closes the array and names the batch. The name depends only on the set of events.
func (b *BatchBody) Finish() {
	digest := sha256.New()
	for _, event := range slices.Sorted(slices.Values(b.events)) {
		digest.Write([]byte(strconv.Itoa(len(event)) + ":" + event))
	}
	copy(b.name[:digestSize], digest.Sum(nil))
	binary.BigEndian.PutUint16(b.name[digestSize:], uint16(b.Len()))
	b.array = append(b.array, ']')
}

// sendsCloudEvents reports whether the endpoint's bodies are CloudEvents.
func (r *Route) sendsCloudEvents() bool {
	return r.envelope == surehook.EnvelopeCloudEvents && r.Transform == ""
}

// appendElement appends an event's usual body, with what its headers would have said.
func (r *Route) appendElement(b []byte, ev *surehook.Event, body []byte) []byte {
	if r.sendsCloudEvents() {
		return r.appendCloudEvent(b, ev, body)
	}
	b = rawjson.AppendMember(append(b, '{'), "id", ev.WebhookID(r.Scope()))
	b = rawjson.AppendMember(append(b, ','), "type", ev.Type)
	b = timeMember(append(b, ','), "timestamp", ev.OccurredAt)
	if r.namesTenant() && ev.Tenant != "" {
		b = rawjson.AppendMember(append(b, ','), "tenant", ev.Tenant)
	}
	if ev.Sequence > 0 {
		b = strconv.AppendInt(append(b, `,"sequence":`...), ev.Sequence, 10)
	}
	b = r.appendHeadersMember(b, ev)
	return append(r.appendData(b, ev, body), '}')
}

// appendData appends an element's data. If that is the endpoint's usual body, it is
// marked as wrapped, so that a receiver can take it out without knowing the settings.
func (r *Route) appendData(b []byte, ev *surehook.Event, body []byte) []byte {
	switch {
	case r.Transform != "":
	case r.envelope == surehook.EnvelopeThin:
		return b
	case r.envelope == surehook.EnvelopeStandard || r.envelope == "":
		return append(append(b, `,"data":`...), Render(ev, surehook.EnvelopePayload, "")...)
	case r.verbatim(ev):
		body = Render(ev, surehook.EnvelopePayload, "") // always JSON, unlike a message as published
	}
	return append(append(b, `,"wrapped":true,"data":`...), body...)
}

// appendCloudEvent copies a CloudEvent with the extension attributes. It drops a
// publisher's attributes of those names, which could pose as another event or tenant.
func (r *Route) appendCloudEvent(b []byte, ev *surehook.Event, body []byte) []byte {
	id := ev.WebhookID(r.Scope())
	separator := byte('{')
	var ownID, ownType string
	gjson.ParseBytes(body).ForEach(func(name, value gjson.Result) bool {
		switch strings.ToLower(name.Str) {
		case extensionID, extensionType, extensionTenant, extensionSequence:
			return true
		case "id":
			ownID = value.Str
		case "type":
			ownType = value.Str
		}
		b = append(append(b, separator), name.Raw...)
		b = append(append(b, ':'), value.Raw...)
		separator = ','
		return true
	})
	if ownID != id {
		b = rawjson.AppendMember(append(b, ','), extensionID, id)
	}
	if ownType != ev.Type {
		b = rawjson.AppendMember(append(b, ','), extensionType, ev.Type)
	}
	if r.namesTenant() && ev.Tenant != "" {
		b = rawjson.AppendMember(append(b, ','), extensionTenant, ev.Tenant)
	}
	if ev.Sequence > 0 {
		b = rawjson.AppendMember(append(b, ','), extensionSequence, strconv.FormatInt(ev.Sequence, 10))
	}
	return append(b, '}')
}
