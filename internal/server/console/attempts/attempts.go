package attempts

import (
	"net/http"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/history"
)

// httpMessage is the request or response of an attempt, so that one template shows both.
// The service has masked its credentials.
type httpMessage struct {
	history.AttemptResponse
	Method, URL         string // of a request
	Batch               *history.AttemptBatch
	ComputedUnavailable string                   // why a request lacks the values of its request transform
	destination         surehook.DestinationType // of a request that carried a message
	recipe              *wire.Recipe
}

// HeadersTitle names the values that traveled beside the body.
func (m *httpMessage) HeadersTitle() string { return display.KindOf(m.destination).Carried }

func requestMessage(r *history.AttemptRequest) *httpMessage {
	content := history.AttemptResponse{Headers: r.Headers, Body: r.Body + string(r.BodyBase64), BodyUnavailable: r.BodyUnavailable}
	return &httpMessage{AttemptResponse: content, Method: r.Method, URL: r.URL, Batch: r.Batch, destination: surehook.DestinationType(r.Destination),
		ComputedUnavailable: r.ComputedUnavailable, recipe: r.Recipe}
}

// alone returns a request with the headers that belong to its body. They differ for a
// batch. Its ID would make a receiver drop the other events as duplicates, so the recipe has another.
func (m *httpMessage) alone() *httpMessage {
	if m.Batch == nil {
		return m
	}
	single := *m
	single.Headers = slices.Clone(m.Headers)
	for i, h := range single.Headers {
		if h.Name == surehook.BatchSizeHeader {
			single.Headers[i].Value = "1"
		}
	}
	return &single
}

// reproducible reports whether curl can repeat a request, which may be nil.
func (m *httpMessage) reproducible() bool {
	return m != nil && m.recipe != nil && m.BodyUnavailable == "" && m.ComputedUnavailable == "" && m.destination == ""
}

func (m *httpMessage) header(name string) string {
	for _, h := range m.Headers {
		if strings.EqualFold(h.Name, name) {
			return h.Value
		}
	}
	return ""
}

// StatusText returns the standard reason phrase of a response.
func (m *httpMessage) StatusText() string { return http.StatusText(m.Status) }

// Large reports that the body is longer than a page shows.
func (m *httpMessage) Large() bool { return len(m.Body) > format.MaxShownData }

// Excerpt returns the part of the body that a page shows.
func (m *httpMessage) Excerpt() string {
	return strings.ToValidUTF8(m.Body[:min(len(m.Body), format.MaxShownData)], "\uFFFD")
}

// page shows one attempt in full.
type page struct {
	display.Attempt
	Request  *httpMessage
	Response *httpMessage
	Endpoint display.Endpoint
	Curl     command // without text if the request cannot be reproduced
}

// Number counts the delivery's attempts up to this one.
func (p page) Number() int { return p.Attempt.Attempt }

// Erased reports that the event's data is gone, so it cannot be replayed.
func (p page) Erased() bool { return p.Request != nil && p.Request.BodyUnavailable == "erased" }

// Masked reports that the curl command has placeholders to fill in.
func (p page) Masked() bool { return strings.Contains(p.Curl.Text, credential.Hidden) }

func load(v *session.Visit) (page, error) {
	e, err := display.EndpointInPath(v)
	if err != nil {
		return page{}, err
	}
	event := apitypes.ByEvent{ID: v.R.PathValue("event"), TenantID: v.Query("tenant_id")}
	found, err := session.Call(v, v.Service.History.GetAttempt, history.GetAttemptRequest{ByEvent: event, AttemptID: v.R.PathValue("attempt"), WebhookID: e.ID})
	if err != nil {
		return page{}, err
	}
	p := page{Attempt: display.Attempt(found.AttemptView), Endpoint: e}
	if found.HTTPRequest != nil {
		p.Request = requestMessage(found.HTTPRequest)
	}
	if found.HTTPResponse != nil {
		p.Response = &httpMessage{AttemptResponse: *found.HTTPResponse}
	}
	if p.Request.reproducible() {
		p.Curl = curlCommand(p.Request.alone(), e)
	}
	return p, nil
}

func show(v *session.Visit) error {
	p, err := load(v)
	if err != nil {
		return err
	}
	return v.Show("attempt.html", p)
}

func downloadCurl(v *session.Visit) error {
	p, err := load(v)
	if err != nil {
		return err
	}
	if p.Curl.Text == "" {
		return surehook.Errorf(surehook.NotFound, "The request of this attempt is not available.")
	}
	v.Download("request.sh", []byte(p.Curl.Text+"\n"))
	return nil
}
