package display

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/server/typepage"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/paging"
)

// SetupRequest names the endpoint's tenant or partner.
func (e Endpoint) SetupRequest() endpoints.DestinationSetupRequest {
	return endpoints.DestinationSetupRequest{TenantID: string(e.TenantID), PartnerID: string(e.PartnerID)}
}

// JoinStatuses lists HTTP statuses.
func JoinStatuses(statuses []int) string {
	texts := make([]string, len(statuses))
	for i, status := range statuses {
		texts[i] = strconv.Itoa(status)
	}
	return strings.Join(texts, ", ")
}

// Endpoint is an endpoint, with the methods that pages need. Pages never show the values
// of its Headers.
type Endpoint endpoints.WebhookView

// Ref selects the endpoint in a call to the service.
func (e Endpoint) Ref() apitypes.ByWebhook { return apitypes.ByWebhook{ID: e.ID} }

// GetEndpoint reads an endpoint.
func GetEndpoint(v *session.Visit, id string) (Endpoint, error) {
	e, err := session.Call(v, v.Service.Endpoints.GetWebhook, apitypes.ByWebhook{ID: id})
	return Endpoint(e), err
}

// ListEndpoints reads a page of endpoints.
func ListEndpoints(v *session.Visit, in endpoints.ListWebhooksRequest) (paging.List[Endpoint], error) {
	l, err := session.Call(v, v.Service.Endpoints.ListWebhooks, in)
	return tables.MapItems(l, func(e endpoints.WebhookView) Endpoint { return Endpoint(e) }), err
}

// Delivery returns whether the endpoint queues and sends events, and why not. A caller
// that asks only about the endpoint's own settings passes false for suspended.
func (e Endpoint) Delivery(suspended bool) endpointstate.State {
	return endpointstate.Decide(endpointstate.Facts{
		Enabled:        e.Enabled,
		DisabledReason: string(e.DisabledReason),
		Paused:         e.Paused,
		Suspended:      suspended,
		Pulled:         e.Pulled(),
		Profile:        e.Profile,
	})
}

// Active reports whether the endpoint's own settings let it queue and send events.
func (e Endpoint) Active() bool {
	state := e.Delivery(false)
	return state.Queues && state.Sends()
}

// State returns the endpoint's state in one word.
func (e Endpoint) State() string {
	switch state := e.Delivery(e.Held); {
	case !state.Replays:
		return "disabled"
	case state.Has(endpointstate.Paused):
		return "paused"
	case state.Has(endpointstate.Suspended):
		return "held"
	case e.Failures() > 0:
		return string(endpointstate.AfterFailures(int(e.Failures())))
	case e.Pulled(): // an inbox has no receiver that could fail
		return "healthy"
	case e.LastSuccessAt.IsZero():
		return "unproven"
	}
	return "healthy"
}

// HasErrors reports whether the endpoint is degraded or failing.
func (e Endpoint) HasErrors() bool { return e.State() == "degraded" || e.State() == "failing" }

// ErrorHeading is the heading of a notice about an endpoint that has errors.
func (e Endpoint) ErrorHeading() string {
	if e.State() == "failing" {
		return "Deliveries are failing"
	}
	return "The latest attempt failed"
}

// Failures counts the failed requests and expressions since the last success.
func (e Endpoint) Failures() int64 { return int64(e.ConsecutiveFailures + e.ExpressionFailures) }

// Pulled reports whether the endpoint's events wait in an inbox. Such an endpoint has no URL.
func (e Endpoint) Pulled() bool { return e.Target == "pull" }

// Host returns the URL's host, or a label for an inbox.
func (e Endpoint) Host() string {
	switch {
	case e.SessionID != "":
		return "Inbox of session " + string(e.SessionID)
	case e.Pulled():
		return "Inbox " + e.ID
	}
	u, err := url.Parse(e.URL)
	if err != nil {
		return e.URL
	}
	return u.Host
}

// Path is the URL's path without tokens.
func (e Endpoint) Path() string {
	u, err := url.Parse(credential.MaskURL(e.URL))
	if err != nil {
		return ""
	}
	return u.EscapedPath()
}

// Address is the URL without the receiver's credentials.
func (e Endpoint) Address() string {
	return strings.ReplaceAll(credential.MaskURL(e.URL), credential.Hidden, "…")
}

// Subscription lists the event types that the endpoint receives.
func (e Endpoint) Subscription() string {
	if types := format.Join(e.EventTypes); types != "*" {
		return types
	}
	return "All events"
}

// listedTypes is how many event types a table's row names, so that it stays a few lines high.
const listedTypes = 3

// ShortSubscription is Subscription for a table.
func (e Endpoint) ShortSubscription() string {
	if len(e.EventTypes) <= listedTypes+1 {
		return e.Subscription()
	}
	return format.Join(e.EventTypes[:listedTypes]) + " and " + strconv.Itoa(len(e.EventTypes)-listedTypes) + " more"
}

// Session returns the page of the session whose inbox receives the endpoint's events.
func (e Endpoint) Session() string {
	return SessionLink(string(e.SessionID), string(e.TenantID), string(e.PartnerID))
}

// Because explains why the endpoint is disabled, and how to enable it.
func (e Endpoint) Because() Explanation {
	why := DisabledBecause[string(e.DisabledReason)]
	if e.Delivery(false).Has(endpointstate.Untested) && e.Destination != nil {
		why.What = "The endpoint’s destination was changed."
	}
	if e.NeedsTest() {
		why.Then = "Send a test to enable it. Pending deliveries are held, but new events are skipped: you can replay them after the test."
	}
	return why
}

// NeedsTest reports that only a passing test can enable the endpoint.
func (e Endpoint) NeedsTest() bool { return e.Delivery(false).NeedsTest }

// Ended reports that the endpoint cannot be enabled again.
func (e Endpoint) Ended() bool { return e.Delivery(false).Ended }

// EndpointInPath reads the endpoint whose ID is in the request's path.
func EndpointInPath(v *session.Visit) (Endpoint, error) {
	return GetEndpoint(v, v.R.PathValue("id"))
}

// PatchEndpoint changes the endpoint in the path, and redirects to its page with one of layout.Notes.
func PatchEndpoint(v *session.Visit, patch endpoints.WebhookPatch, note string) error {
	if _, err := session.Call(v, v.Service.Endpoints.UpdateWebhook, endpoints.UpdateWebhookRequest{ByWebhook: v.ByWebhook(), Body: patch}); err != nil {
		return err
	}
	return v.Redirect("/endpoints/" + format.Segment(v.R.PathValue("id")) + "?done=" + note)
}

// EndpointTenants returns the tenant of each item.
func EndpointTenants(items []Endpoint) []string {
	return tables.TenantIDs(items, func(item Endpoint) apitypes.NullString { return item.TenantID })
}

// PresetTransform returns the expression of a chat preset.
func PresetTransform(name string) string { return name + "(event)" }

// mostNames limits the endpoints that a page shows by name. It shows the others by ID.
const mostNames = 20

// EndpointsByID looks up endpoints. It omits those that are deleted or that the caller may not see.
func EndpointsByID(v *session.Visit, ids ...string) map[string]*Endpoint {
	out := map[string]*Endpoint{}
	for _, id := range ids {
		if _, ok := out[id]; ok || len(out) == mostNames {
			continue
		}
		out[id] = nil
		e, err := GetEndpoint(v, id)
		if err != nil {
			continue
		}
		if strings.HasPrefix(id, "sen_") {
			if w, err := GetSentinel(v, id); err == nil {
				e.SessionID = apitypes.NullString(w.Target.SessionID)
				e.Urgency = w.Target.Urgency
				e.Description = "sentinel " + w.Name()
			}
		}
		out[id] = &e
	}
	return out
}

// Apart returns a label that distinguishes the endpoint from others with the same host.
func (e Endpoint) Apart() string {
	if e.Description != "" || !e.Pulled() {
		return cmp.Or(e.Description, e.AWS().EventBus)
	}
	about := []string{format.Join(e.EventTypes)}
	if about[0] == "*" {
		about[0] = "all events"
	}
	if len(e.Subjects) > 0 {
		about = append(about, "subjects "+format.Join(e.Subjects))
	}
	if e.Urgency != "" {
		about = append(about, "urgency "+e.Urgency)
	}
	return strings.Join(about, ", ")
}

// CanEnable reports whether an endpoint is disabled, and needs no test to be enabled.
func (e Endpoint) CanEnable() bool {
	return slices.Contains([]string{surehook.ReasonGone, surehook.ReasonFailing, surehook.ReasonManual}, string(e.DisabledReason))
}

// CertificateExpiry is zero if the endpoint has no client certificate.
func (e Endpoint) CertificateExpiry() format.Time {
	return format.ValueOrZero(e.TLS).ExpiresAt
}

// DefaultSignatureHeaders has the header of each secondary signature format.
var DefaultSignatureHeaders = map[string]string{"github": "X-Hub-Signature-256", "stripe": "Stripe-Signature", "shopify": "X-Shopify-Hmac-Sha256"}

// Untested reports whether a passing test would enable the endpoint.
func (e Endpoint) Untested() bool { return e.Delivery(false).Has(endpointstate.Untested) }

// CustomProfile reports that the endpoint's profile is not a built-in one.
func (e Endpoint) CustomProfile() bool { return profiles.IsCustom(e.Profile) }

// Scheme returns the signature scheme: v1, v1a or purple-wolf.
func (e Endpoint) Scheme() string {
	if e.Profile == "purple-wolf" {
		return e.Profile
	}
	return e.Signature
}

// Snippets returns verification code for the endpoint's scheme.
func (e Endpoint) Snippets() ([]typepage.Snippet, error) { return typepage.Snippets(e.Scheme()) }
