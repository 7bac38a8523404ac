package inbound

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/source"
)

// outcome is the result of one request's messages.
type outcome struct {
	id       string
	counts   source.Counts
	refusals []source.Refusal
	problem  *httperror.Problem // of the last refusal
}

// refuse lists a message. With an envelope, the message can be reprocessed. tenant is empty if unknown.
func (o *outcome) refuse(m *message, envelope *source.Envelope, tenant string, reason error) {
	o.refusals = append(o.refusals, source.Refusal{Position: m.position(), Reason: reason.Error(), Tenant: tenant, Body: m.data, Envelope: envelope})
	code := surehook.InvalidRequest
	if surehook.CodeOf(reason) == surehook.TooLarge {
		code = surehook.TooLarge
	}
	o.problem = httperror.New(code, reason.Error(), nil)
}

// candidate is a message that has become events.
type candidate struct {
	message  *message
	envelope *source.Envelope
}

// publish returns the outcome so far along with a store failure.
func (h *Handler) publish(ctx context.Context, rt *route, req *request, messages []message) (outcome, error) {
	var out outcome
	var candidates []candidate
	var decoded []sources.SourceMessage
	headers := plainHeaders(rt.source, req.Header)
	query := rt.source.Webhook.PlainQuery(source.Query(req.URL.RawQuery))
	for i := range messages {
		m := &messages[i]
		envelope := &source.Envelope{Identity: m.key(), ProducerIdentity: m.sharesID(), Headers: headers, Query: query}
		switch events, err := newEvents(rt.source, m, envelope, h.opt.MaxBytes); {
		case err != nil:
			out.refuse(m, envelope, "", err)
		case len(events) == 0:
			out.counts.Skipped++
		default:
			candidates = append(candidates, candidate{m, envelope})
			decoded = append(decoded, events)
		}
	}
	results, err := h.opt.Intake.PublishFromSource(ctx, rt.source.Tenant, decoded)
	if len(messages) == 1 && len(decoded) == 1 && len(decoded[0]) == 1 {
		out.id = decoded[0][0].Event.ID
	}
	for i, result := range results {
		switch {
		case result.Refusal != nil:
			out.refuse(candidates[i].message, candidates[i].envelope, decoded[i].Tenant(), result.Refusal)
		case result.Duplicate:
			out.counts.Duplicate++
		default:
			out.counts.Accepted++
		}
	}
	return out, err
}
