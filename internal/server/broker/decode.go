package broker

import (
	"github.com/surehook/surehook/internal/server/eventjson"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/source"
)

// decode returns the events of a message, or none if the source's transform skips it.
func decode(c *source.Config, m *Message, maxBytes int) (sources.SourceMessage, error) {
	return eventjson.FromSource(c, &source.Message{Body: m.Body, Envelope: m.envelope()}, maxBytes)
}

func (m *Message) envelope() source.Envelope {
	return source.Envelope{Identity: m.Identity, ProducerIdentity: m.ProducerIdentity, Time: m.Time, Block: m.Block, OccurredAt: m.OccurredAt,
		Key: m.Key, Headers: m.Headers}
}

// refusal returns the entry that lists a refused message.
func (m *Message) refusal() source.Refusal {
	r := source.Refusal{Position: m.Position, Reason: m.Refusal.Error(), Tenant: m.tenant, Copied: m.Copied, Body: m.Body}
	if m.readable {
		r.Envelope = new(m.envelope())
	}
	return r
}
