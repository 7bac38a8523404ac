package request

import (
	"hash/crc32"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/messagelog"
)

// flagManual is a flag of the request record that belongs to the attempt, not to its route.
const flagManual = 1 << 7

// Manual reports whether an attempt was a resend.
func Manual(a *surehook.Attempt) bool {
	return len(a.RequestRecord) > crc32.Size && a.RequestRecord[crc32.Size]&flagManual != 0
}

// MarkManual records that an attempt was a resend, if it made a request.
func MarkManual(a *surehook.Attempt) {
	if len(a.RequestRecord) > crc32.Size {
		a.RequestRecord[crc32.Size] |= flagManual
	}
}

// SentURL returns the masked URL of an attempt, or "" if it made no request.
func SentURL(a *surehook.Attempt) string {
	url, _, _ := strings.Cut(string(a.RequestRecord[min(crc32.Size+1, len(a.RequestRecord)):]), "\n")
	return url
}

// verbatim reports whether the route sends a message as published. Other routes send
// the event's data, which is always JSON.
func (r *Route) verbatim(ev *surehook.Event) bool {
	return ev.Message != nil && r.Profile == "svix" && r.envelope == surehook.EnvelopePayload && r.transformed == nil
}

// enveloped returns the body of a request that has no transform.
func (r *Route) enveloped(p *Parcel) []byte {
	if r.verbatim(p.event) {
		return messagelog.Payload(p.event)
	}
	if r.caps(p.event) {
		capped := *p.event
		capped.Data, _ = accept.CappedTexts.WithLimit(capped.TextLimit).CutEvent(capped.Data)
		return Render(&capped, r.envelope, capped.WebhookID(r.Scope()))
	}
	return p.body(r.envelope, p.event.WebhookID(r.Scope()))
}

// caps reports whether the endpoint gets less of the event's text than is stored.
func (r *Route) caps(ev *surehook.Event) bool { return ev.TextLimit > 0 && r.profile.CapsText }
