package request

import (
	"strconv"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/rawjson"
)

// audit makes the body of one attempt in the purple-wolf envelope. What it says
// of the attempt stands first, so that the rest is made once for all of them.
func (r *Route) audit(p *Parcel, a *surehook.Attempt) []byte {
	tail := p.auditTail()
	b := make([]byte, 0, len(tail)+192)
	b = rawjson.AppendMember(append(b, '{'), "schema", string(r.envelope))
	id, derived := r.eventID(p.event)
	b = rawjson.AppendMember(append(b, ','), "event_id", id)
	if derived {
		b = rawjson.AppendMember(append(b, ','), "original_event_id", p.event.WebhookID(r.Scope()))
	}
	b = rawjson.AppendMember(append(b, ','), "delivery_id", r.id(a.ID))
	b = rawjson.AppendMember(append(b, ','), "delivered_at", Timestamp(a.CreatedAt))
	b = append(b, `,"attempt":`...)
	b = strconv.AppendInt(b, int64(a.Number), 10)
	return append(append(b, ','), tail...)
}

// auditTail is the envelope behind the attempt's number: labels, source and event.
func (p *Parcel) auditTail() []byte {
	if t := p.tail.Load(); t != nil {
		return *t
	}
	t := auditTail(p.event)
	p.tail.Store(&t)
	return t
}

func auditTail(e *surehook.Event) []byte {
	if e.Type == surehook.TypeAudit && accept.IsAuditData(e.Data) {
		return e.Data[1:]
	}
	data := e.Content()
	if len(data) == 0 {
		data = []byte("null")
	}
	b := make([]byte, 0, len(data)+128)
	b = append(b, `"source":{"middleware":null,"router":null,"entry_point":null,`...)
	b = rawjson.AppendMember(b, "relay_instance", source(e))
	b = append(b, `},"event":`...)
	return append(append(b, data...), '}')
}
