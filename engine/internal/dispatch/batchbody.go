package dispatch

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/rawjson"
)

// CloudEvents extension attributes that replace headers in a batch.
const (
	extensionID       = "surehookid"
	extensionType     = "surehooktype"
	extensionTenant   = "surehooktenant"
	extensionSequence = "surehooksequence"
)

// batchBody builds the JSON array of a batch.
type batchBody struct {
	array   []byte    // finish adds the closing bracket
	events  []string  // the tenant and webhook-id of each element
	records [][]byte  // the request record of each element, as if it had been sent alone
	name    batchName // set by finish
}

func newBatchBody(events, bytes int) batchBody {
	return batchBody{array: make([]byte, 0, bytes), events: make([]string, 0, events), records: make([][]byte, 0, events)}
}

func (b *batchBody) len() int { return len(b.events) }

// add appends an event with its usual body, and reports whether it fitted. The first one always does.
func (b *batchBody) add(r *route, ev *surehook.Event, body []byte) bool {
	separator := byte(',')
	if b.len() == 0 {
		separator = '['
	}
	array := r.appendElement(append(b.array, separator), ev, body)
	if b.len() > 0 && len(array)+len("]") > surehook.MaxBatchBytes {
		return false
	}
	b.array = array
	b.events = append(b.events, ev.WebhookID(r.Scope())+"."+ev.Tenant)
	b.records = append(b.records, r.requestRecord(body))
	return true
}

// finish closes the array and names the batch. The name depends only on the set of events.
func (b *batchBody) finish() {
	digest := sha256.New()
	for _, event := range slices.Sorted(slices.Values(b.events)) {
		digest.Write([]byte(strconv.Itoa(len(event)) + ":" + event))
	}
	copy(b.name[:digestSize], digest.Sum(nil))
	binary.BigEndian.PutUint16(b.name[digestSize:], uint16(b.len()))
	b.array = append(b.array, ']')
}

// sendsCloudEvents reports whether the endpoint's bodies are CloudEvents.
func (r *route) sendsCloudEvents() bool {
	return r.envelope == surehook.EnvelopeCloudEvents && r.Transform == ""
}

// appendElement appends an event's usual body, with what its headers would have said.
func (r *route) appendElement(b []byte, ev *surehook.Event, body []byte) []byte {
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
	return append(r.appendData(b, ev, body), '}')
}

// appendData appends an element's data. If that is the endpoint's usual body, it is
// marked as wrapped, so that a receiver can take it out without knowing the settings.
func (r *route) appendData(b []byte, ev *surehook.Event, body []byte) []byte {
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
func (r *route) appendCloudEvent(b []byte, ev *surehook.Event, body []byte) []byte {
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
