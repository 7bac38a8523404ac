package svix

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/server/eventjson"
	"github.com/surehook/surehook/internal/service/operation"
	usecase "github.com/surehook/surehook/internal/service/svix"
)

func (s *server) messageRoutes() {
	const message = "/app/{app}/msg/{msg}"
	s.routeDirect("POST", "/app/{app}/msg", operation.CreateMessage, http.StatusAccepted, s.createMessage)
	s.routeDirect("POST", "/app/{app}/msg/precheck/active", operation.PrecheckMessage, http.StatusOK, s.precheckMessage)
	s.route("GET", "/app/{app}/msg", operation.ListMessages, http.StatusOK, s.listMessages)
	s.route("GET", "/app/{app}/endpoint/{ep}/msg", operation.ListMessages, http.StatusOK, s.listMessages)
	s.routeDirect("POST", "/app/{app}/endpoint/{ep}/send-example", operation.SendExample, http.StatusOK, s.sendExample)
	s.route("GET", message, operation.GetMessage, http.StatusOK, s.getMessage)
	s.route("GET", message+"/endpoint", operation.ListDestinations, http.StatusOK, s.listDestinations)
	s.route("POST", message+"/endpoint/{ep}/resend", operation.ResendMessage, http.StatusAccepted, s.resendMessage)
	s.route("DELETE", message+"/content", operation.ExpungeMessage, http.StatusNoContent, func(r *request) (any, error) {
		return nil, s.uses.ExpungeMessage(r.Context(), r.caller, r.messagePath())
	})
}

type messageOut struct {
	ID        string          `json:"id"`
	EventID   *string         `json:"eventId"`
	EventType string          `json:"eventType"`
	Channels  []string        `json:"channels"`
	Tags      []string        `json:"tags,omitempty"`
	Timestamp time.Time       `json:"timestamp"`
	DeliverAt time.Time       `json:"deliverAt,omitzero"`
	Payload   json.RawMessage `json:"payload,omitempty"`
	*deliveryOut
}

type statusOut struct {
	Status     int    `json:"status"`
	StatusText string `json:"statusText"`
}

func viewStatus(status int) statusOut {
	return statusOut{status, [...]string{"success", "pending", "fail", "sending", "canceled"}[status]}
}

type deliveryOut struct {
	statusOut
	NextAttempt *time.Time `json:"nextAttempt"`
}

func viewDelivery(status int, next time.Time) *deliveryOut {
	out := &deliveryOut{statusOut: viewStatus(status)}
	if status == messagelog.Sending && !next.IsZero() && next.Year() <= 9999 { // a delivery that waits in a sequence is never due
		out.NextAttempt = new(next.UTC())
	}
	return out
}

func viewMessage(ev *surehook.Event, content bool) messageOut {
	m := cmp.Or(ev.Message, &surehook.Message{})
	out := messageOut{ID: ev.ID, EventType: svixid.TypeName(ev.Type), Channels: ev.Subjects, Tags: m.Tags,
		Timestamp: cmp.Or(m.OriginalTime, ev.OccurredAt).UTC(), DeliverAt: ev.DeliverAt.UTC(), Payload: []byte("{}")}
	if m.UID != "" {
		out.EventID = &m.UID
	}
	if content {
		// Clients fail on anything but an object, so Svix shows other payloads as expired too.
		if out.Payload = bytes.Trim(messagelog.Payload(ev), " \t\r\n"); !bytes.HasPrefix(out.Payload, []byte("{")) || m.Raw && !json.Valid(out.Payload) {
			out.Payload = []byte(`{"expired":true}`)
		}
	}
	return out
}

// encode copies the payload, which json.Marshal would parse and compact.
func (m messageOut) encode() (any, error) {
	payload := m.Payload
	m.Payload = nil
	head, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	return slices.Concat[json.RawMessage](head[:len(head)-1], []byte(`,"payload":`), payload, []byte("}")), nil
}

// payloadMarker stands in for a payload, and cannot be mistaken for a second one.
var payloadMarker = `"` + rand.Text() + `"`

// decodeMessage keeps the payload away from the slow general decoder. The engine validates it.
func (r *request) decodeMessage(in *usecase.MessageInput) error {
	payload := gjson.GetBytes(r.body, "payload")
	if payload.IsObject() && payload.Index > 0 {
		rest := request{body: slices.Concat(r.body[:payload.Index], []byte(payloadMarker), r.body[payload.Index+len(payload.Raw):])}
		if rest.decode(in) == nil && string(in.Payload) == payloadMarker && in.Params.RawPayload == nil && in.Application == nil {
			in.Payload = []byte(payload.Raw)
			return nil
		}
	}
	return r.decode(in)
}

func (s *server) createMessage(r *request) (any, error) {
	content, err := r.flag("with_content", true)
	if err != nil {
		return nil, err
	}
	in := usecase.CreateMessageRequest{App: r.PathValue("app"), IdempotencyKey: r.idempotencyKey()}
	in.Trace, in.TraceState = eventjson.TraceContext(r.Header)
	in.Malformed = r.decodeMessage(&in.Body)
	ev, err := s.uses.CreateMessage(r.Context(), r.caller, in)
	if err != nil {
		return nil, err
	}
	return viewMessage(ev, content).encode()
}

func (s *server) precheckMessage(r *request) (any, error) {
	in := usecase.CreateMessageRequest{App: r.PathValue("app")}
	in.Malformed = r.decode(&in.Body)
	active, err := s.uses.PrecheckMessage(r.Context(), r.caller, in)
	return map[string]bool{"active": active}, err
}

func (s *server) sendExample(r *request) (any, error) {
	in := usecase.ExampleRequest{MessagePath: r.messagePath(), IdempotencyKey: r.idempotencyKey()}
	if err := r.decode(&in); err != nil {
		return nil, err
	}
	ev, err := s.uses.SendExample(r.Context(), r.caller, in)
	if err != nil {
		return nil, err
	}
	if agent := r.UserAgent(); strings.HasPrefix(agent, "svix-libs/1.") && strings.Contains(agent, "/python") {
		r.status = http.StatusAccepted // early versions raise on any other status
	}
	return viewMessage(ev, true).encode()
}

func (s *server) getMessage(r *request) (any, error) {
	content, invalid := r.flag("with_content", true)
	ev, err := s.uses.GetMessage(r.Context(), r.caller, r.messagePath())
	if err := cmp.Or(err, invalid); err != nil {
		return nil, err
	}
	return viewMessage(ev, content).encode()
}

func (s *server) listMessages(r *request) (any, error) {
	q, err := r.messageQuery()
	if err != nil {
		return nil, err
	}
	page, err := s.uses.ListMessages(r.Context(), r.caller, q)
	if err != nil {
		return nil, err
	}
	return messageList(page, func(m messageOut) string { return m.ID }, func(m *messagelog.Message) messageOut {
		out := viewMessage(&m.Event, q.Payloads)
		if q.Endpoint != "" {
			out.deliveryOut = viewDelivery(m.Status, m.NextAttempt)
		}
		return out
	}).encode()
}

type destinationOut struct {
	*usecase.AppEndpointView
	*deliveryOut
}

func (s *server) listDestinations(r *request) (any, error) {
	q, err := r.messageQuery()
	if err != nil {
		return nil, err
	}
	page, err := s.uses.ListDestinations(r.Context(), r.caller, q)
	if err != nil {
		return nil, err
	}
	return messageList(page, func(d destinationOut) string { return d.ID }, func(d usecase.Destination) destinationOut {
		status := messagelog.StatusOf(d.Delivery.Status, d.Delivery.Attempts > 0)
		return destinationOut{d.Endpoint, viewDelivery(status, d.Delivery.NextAttemptAt)}
	}), nil
}

func (s *server) resendMessage(r *request) (any, error) {
	err := s.uses.ResendMessage(r.Context(), r.caller, r.messagePath())
	if errors.Is(err, usecase.ErrMissingPayload) {
		err = &apiError{http.StatusBadRequest, "missing_payload", err.Error()}
	}
	return struct{}{}, err
}
