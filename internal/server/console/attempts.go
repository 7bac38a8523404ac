package console

import (
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/credential"
	"github.com/surehook/surehook/internal/core/parse"
)

type httpHeader struct{ Name, Value string }

// httpMessage is the request or response of an attempt, with credentials masked by the
// API. Its text is verbatim, so templates must pass it through inert.
type httpMessage struct {
	Method           string       `json:"method"`
	URL              string       `json:"url"`
	Status           int          `json:"status"`
	Headers          []httpHeader `json:"headers"`
	HeadersTruncated bool         `json:"headers_truncated"`
	Body             string       `json:"body"`
	BodyBase64       string       `json:"body_base64"`
	BodyTruncated    bool         `json:"body_truncated"`
	BodyUnavailable  string       `json:"body_unavailable"`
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
	return inert(strings.ToValidUTF8(m.Body[:min(len(m.Body), shownData)], "\uFFFD"))
}

// attemptPage shows one attempt in full.
type attemptPage struct {
	attempt
	Request  *httpMessage `json:"http_request"`
	Response *httpMessage `json:"http_response"`
	Endpoint endpoint     `json:"-"`
	Curl     string       `json:"-"` // empty if the request cannot be reproduced
}

// Masked reports that the curl command has placeholders to fill in.
func (p attemptPage) Masked() bool { return strings.Contains(p.Curl, credential.Hidden) }

// Link returns the path of the attempt's page.
func (a attempt) Link() string { return a.path() + tenantQuery(a.TenantID) }

// CurlLink returns the path of the curl script.
func (a attempt) CurlLink() string { return a.path() + "/curl" + tenantQuery(a.TenantID) }

// EventLink returns the path of the event's page.
func (a attempt) EventLink() string { return eventLink(a.EventID, a.TenantID) }

func eventLink(id, tenant word) string { return "/events/" + seg(id) + tenantQuery(tenant) }

// tenantQuery is needed because event IDs are unique only within a tenant.
func tenantQuery(tenant word) string {
	if tenant == "" {
		return ""
	}
	return "?tenant_id=" + url.QueryEscape(string(tenant))
}

func (a attempt) path() string {
	return "/endpoints/" + seg(a.WebhookID) + "/events/" + seg(a.EventID) + "/attempts/" + seg(a.ID)
}

func (v *visit) loadAttempt() (attemptPage, error) {
	e, err := v.endpointOf()
	if err != nil {
		return attemptPage{}, err
	}
	q := only(v.r.URL.Query(), "tenant_id")
	q.Set("webhook_id", string(e.ID))
	p, err := get[attemptPage](v, "/v1/events/"+seg(v.r.PathValue("event"))+"/attempts/"+seg(v.r.PathValue("attempt")), q)
	p.Endpoint = e
	if p.Request != nil && p.Request.BodyUnavailable == "" {
		p.Curl = curlCommand(p.Request, e)
	}
	return p, err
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
func (p *endpointPage) filterAttempts(v *visit) (err error) {
	given := v.r.URL.Query()
	for name := range given {
		given.Set(name, parse.Trim(given.Get(name)))
	}
	p.Filter = only(given, "outcome", "http_status", "event_type", "event_id", "since", "until")
	q := only(given, "outcome", "http_status", "event_type", "event_id", "cursor")
	q.Set("limit", "25")
	if invalid, ok := errors.AsType[*surehook.Error](span(q, p.Filter)); ok {
		p.FilterProblem = invalid.Message
		return nil
	}
	p.Attempts, err = get[list[attempt]](v, "/v1/webhooks/"+seg(p.Endpoint.ID)+"/attempts", q)
	if refused, ok := errors.AsType[*problem](err); ok && refused.Status == http.StatusBadRequest {
		p.FilterProblem = refused.Detail
		return nil
	}
	if p.Attempts.Next != "" {
		p.More = v.linkBase(v.r) + "/endpoints/" + seg(p.Endpoint.ID) + more(p.Filter, p.Attempts.Next) + "#attempts"
	}
	return err
}
