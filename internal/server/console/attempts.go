package console

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/credential"
	"github.com/surehook/surehook/internal/core/parse"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/signing"
)

// httpMessage is the request or response of an attempt, so that one template shows both.
// The service has masked its credentials.
type httpMessage struct {
	service.AttemptResponse
	Method, URL         string // of a request
	Batch               *service.AttemptBatch
	ComputedUnavailable string                   // why a request lacks the values of its request transform
	destination         surehook.DestinationType // of a request that carried a message
}

// HeadersTitle names the values that traveled beside the body.
func (m *httpMessage) HeadersTitle() string { return kindOf(m.destination).Carried }

func requestMessage(r *service.AttemptRequest) *httpMessage {
	content := service.AttemptResponse{Headers: r.Headers, Body: r.Body + string(r.BodyBase64), BodyUnavailable: r.BodyUnavailable}
	return &httpMessage{AttemptResponse: content, Method: r.Method, URL: r.URL, Batch: r.Batch, destination: surehook.DestinationType(r.Destination),
		ComputedUnavailable: r.ComputedUnavailable}
}

// alone returns a request with the headers that belong to its body. They differ for a
// batch, whose ID would make a receiver drop the other events as duplicates.
func (m *httpMessage) alone() *httpMessage {
	if m.Batch == nil {
		return m
	}
	single := *m
	single.Headers = slices.Clone(m.Headers)
	for i, h := range single.Headers {
		switch h.Name {
		case signing.HeaderID, "svix-id":
			single.Headers[i].Value = m.Batch.SingleID
		case surehook.BatchSizeHeader:
			single.Headers[i].Value = "1"
		}
	}
	return &single
}

// reproducible reports whether curl can repeat a request, which may be nil.
func (m *httpMessage) reproducible() bool {
	return m != nil && m.BodyUnavailable == "" && m.ComputedUnavailable == "" && m.destination == ""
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
func (m *httpMessage) Large() bool { return len(m.Body) > shownData }

// Excerpt returns the part of the body that a page shows.
func (m *httpMessage) Excerpt() string {
	return strings.ToValidUTF8(m.Body[:min(len(m.Body), shownData)], "\uFFFD")
}

// attemptPage shows one attempt in full.
type attemptPage struct {
	attempt
	Request  *httpMessage
	Response *httpMessage
	Endpoint endpoint
	Curl     string // empty if the request cannot be reproduced
}

// Masked reports that the curl command has placeholders to fill in.
func (p attemptPage) Masked() bool { return strings.Contains(p.Curl, credential.Hidden) }

// Link returns the path of the attempt's page.
func (a attempt) Link() string { return a.path() + tenantQuery(a.TenantID) }

// CurlLink returns the path of the curl script.
func (a attempt) CurlLink() string { return a.path() + "/curl" + tenantQuery(a.TenantID) }

// EventLink returns the path of the event's page.
func (a attempt) EventLink() string { return eventLink(a.EventID, a.TenantID) }

func eventLink(id, tenant string) string { return "/events/" + seg(id) + tenantQuery(tenant) }

// tenantQuery is needed because event IDs are unique only within a tenant.
func tenantQuery(tenant string) string {
	if tenant == "" {
		return ""
	}
	return "?tenant_id=" + url.QueryEscape(tenant)
}

func (a attempt) path() string {
	return "/endpoints/" + seg(a.WebhookID) + "/events/" + seg(a.EventID) + "/attempts/" + seg(a.ID)
}

func (v *visit) loadAttempt() (attemptPage, error) {
	e, err := v.endpointOf()
	if err != nil {
		return attemptPage{}, err
	}
	event := service.ByEvent{ID: v.r.PathValue("event"), TenantID: v.query("tenant_id")}
	found, err := call(v, v.svc.GetAttempt, service.GetAttemptRequest{ByEvent: event, AttemptID: v.r.PathValue("attempt"), WebhookID: e.ID})
	if err != nil {
		return attemptPage{}, err
	}
	p := attemptPage{attempt: attempt(found.AttemptView), Endpoint: e}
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

func (v *visit) showAttempt() error {
	p, err := v.loadAttempt()
	if err != nil {
		return err
	}
	return v.show("attempt.html", p)
}

func (v *visit) downloadCurl() error {
	p, err := v.loadAttempt()
	if err != nil {
		return err
	}
	if p.Curl == "" {
		return surehook.Errorf(surehook.NotFound, "The request of this attempt is not available.")
	}
	v.download("request.sh", []byte(p.Curl+"\n"))
	return nil
}

// filterAttempts loads the requested page of an endpoint's attempts. An invalid
// filter is reported in FilterProblem.
func (p *endpointPage) filterAttempts(v *visit) error {
	given := v.r.URL.Query()
	for name := range given {
		given.Set(name, parse.Trim(given.Get(name)))
	}
	p.Filter = only(given, "outcome", "http_status", "event_type", "event_id", "since", "until")
	times, err := readRange(p.Filter)
	if invalid, ok := errors.AsType[*surehook.Error](err); ok {
		p.FilterProblem = invalid.Message
		return nil
	}
	status, err := readHTTPStatus(given.Get("http_status"))
	if err != nil {
		p.FilterProblem = err.Error()
		return nil //nolint:nilerr // the page shows it
	}
	p.Attempts, err = v.listAttempts(service.ListWebhookAttemptsRequest{ByWebhook: p.Endpoint.ref(), Listing: service.Listing{Cursor: given.Get("cursor"), Limit: attemptRows},
		Outcome: choice(given.Get("outcome")), HTTPStatus: status, EventType: given.Get("event_type"), EventID: given.Get("event_id"), Since: times.since, Until: times.until})
	if refused, ok := errors.AsType[*problem](err); ok && refused.Status == http.StatusBadRequest {
		p.FilterProblem = refused.Detail
		return nil
	}
	if p.Attempts.Next != "" {
		p.More = v.linkBase(v.r) + "/endpoints/" + seg(p.Endpoint.ID) + more(p.Filter, p.Attempts.Next) + "#attempts"
	}
	return err
}

// readHTTPStatus returns 0 for an empty filter. The service checks the range of other values.
func readHTTPStatus(text string) (int, error) {
	if text == "" {
		return 0, nil
	}
	status, err := strconv.Atoi(text)
	if err != nil {
		return 0, invalidField("http_status", "invalid integer")
	}
	if status == 0 {
		return 0, invalidField("http_status", "must be at least 100")
	}
	return status, nil
}

// attemptRows is how many attempts a page lists.
const attemptRows = 25

func (v *visit) listAttempts(in service.ListWebhookAttemptsRequest) (service.List[attempt], error) {
	l, err := call(v, v.svc.ListWebhookAttempts, in)
	return mapItems(l, asAttempt), err
}

func asAttempt(a service.AttemptView) attempt { return attempt(a) }
