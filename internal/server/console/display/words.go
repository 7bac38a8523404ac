package display

import (
	"cmp"
	"fmt"
	"html/template"
	"maps"
	"net/http"
	"strconv"
	"strings"

	"github.com/surehook/surehook/internal/service/apitypes"
)

var waitDescriptions = map[apitypes.NullString]string{
	"in_flight":       "the request is in flight",
	"ready":           "the next attempt is about to start",
	"scheduled":       "the next attempt is not due yet",
	"sequence":        "an earlier event in the same sequence is still pending",
	"pull":            "the inbox has not been pulled",
	"paused":          "the endpoint is paused",
	"held":            "the endpoint is on hold",
	"disabled":        "the endpoint is disabled",
	"breaker":         "requests are slowed after repeated failures",
	"retry_after":     "the receiver asked for a pause",
	"rate_limit":      "the endpoint’s rate limit is reached",
	"concurrency":     "the endpoint’s concurrency limit is reached",
	"server_capacity": "the endpoint is using its full share of the sending capacity",
	"memory":          "the endpoint is using its full share of the sender’s memory",
	"batch":           "the batch is not full yet",
	"store":           "the sender is waiting for its database",
	"other_node":      "another node is responsible for sending",
	"no_node":         "no node is delivering",
}

// describeWait returns a waiting reason as a lower-case clause.
func describeWait(r apitypes.NullString) string {
	if text, ok := waitDescriptions[r]; ok {
		return text
	}
	return string(r)
}

// Explanation is what a code of an attempt means, and what to do about it.
type Explanation struct{ What, Then string }

// glossary says for codes of outcomes what happened.
type glossary map[string]Explanation

// codes are all of them, in words for who runs the receiver, or this server.
var codes = glossary{
	"timeout":            {"The request timed out.", "Respond with a 2xx status as soon as you have stored the event, and process it afterward."},
	"dns":                {"The hostname could not be resolved.", "Check the URL for typos, and check the hostname’s DNS records."},
	"tls":                {"The TLS handshake failed.", "Check that the certificate is trusted, has not expired, matches the hostname and includes its intermediate certificates."},
	"connect":            {"The connection failed or closed before a response.", "Check that the receiver is running, listens on this port and is not blocked by a firewall."},
	"redirect":           {"The receiver returned a redirect.", "Redirects are not followed. Change the endpoint’s URL to the redirect target."},
	"status_4xx":         {"The receiver rejected the request.", "Check the response body. If signature verification failed, check the signing secret and verify the raw request body."},
	"status_410":         {"The receiver asked to stop deliveries.", "Enable the endpoint when the receiver accepts requests again."},
	"status_429":         {"The receiver is rate limiting requests.", "Set a rate limit on the endpoint, or raise the receiver’s limit."},
	"status_5xx":         {"The receiver returned a server error.", "Check the response body and the receiver’s logs."},
	"ssrf_blocked":       {"The hostname resolves to a private or blocked address.", "Use a hostname that resolves only to public IP addresses."},
	"invalid_url":        {"The URL is not allowed.", "Change the endpoint's URL."},
	"secret_unavailable": {"The signing secret cannot be decrypted with the current master key.", "Rotate the signing secret, or start the server with the master key that encrypted it."},
	"event_unavailable":  {"The event’s data was erased or has expired.", "The event can no longer be delivered. Publish a new event if it is still needed."},
	"event_damaged":      {"The stored event is damaged and was not sent.", "Restore the event from a backup and replay the delivery, or publish a new event."},
	"event_invalid":      {"The event does not match its type’s schema, so it was not sent.", "Replay the delivery to send the event as it is."},
	"canceled":           {"The delivery was canceled.", "Replay the delivery if the receiver needs it after all."},
	"event_id_conflict":  {"Another event took this event’s ID, so it was kept under a new ID and not sent.", "Replay the delivery if the receiver needs both events."},
	"endpoint_disabled":  {"The endpoint was disabled while the delivery was pending.", "Enable the endpoint, then replay its failed deliveries."},
	"inbox_full":         {"The inbox was full, so its oldest event was dropped.", "Pull more often. Replay the event to add it to the end of the inbox."},
	"session_ended":      {"The session ended before the event was pulled.", "Reopen the session, create a new endpoint for it, then replay the event to that endpoint."},
	"sentinel_expired":   {"The sentinel expired before the event was sent.", "If you still need these events, create a sentinel that expires later."},
	"sentinel_removed":   {"The sentinel was removed before the event was sent.", "If you still need these events, create a new sentinel."},
	"sentinel_full":      {"The sentinel’s queue was full, so its oldest event was dropped.", "Fix the receiver, or raise --sentinel-queue."},
	"payload_too_large":  {"The request body exceeds the size limit of the profile or the destination.", "Publish less data, or use the thin envelope or a transform."},
	"filter_failed":      {"The filter could not be evaluated for this event.", "Preview the event to see why. Correct the filter, then replay the delivery."},
	"transform_failed":   {"The transform could not produce a body or a request for this event.", "Preview the event to see why. Correct the transform, then replay the delivery."},
	"token_failed":       {"No OAuth 2.0 access token could be obtained.", "Check the token URL, client ID, client secret and scopes."},
	"credentials_failed": {"No AWS credentials could be obtained.", "Check the role’s ARN, and that its trust policy matches the one on the endpoint’s Settings tab."},
	"destination_failed": {"The destination did not confirm the message.", "Check the URL, and the permissions of the credentials."},
	"log_forgeable":      {"The relay read this event from a log that a client can forge.", "Replay the delivery if the event is real."},
	"message_rejected":   {"The destination cannot accept this message.", "Change the envelope or the transform, then replay the delivery."},
	"interrupted":        {"The server shut down before the receiver responded.", "The delivery is sent again, so the receiver may get it twice."},
	"crashed":            {"The server crashed repeatedly during this delivery.", "Check the server log, then replay this delivery by itself."},
}

// portalCodes have no server to look after: what only its operators can do isn't asked of them.
var portalCodes = func() glossary {
	g := maps.Clone(codes)
	maps.Copy(g, glossary{
		"secret_unavailable": {"The signing secret is unavailable.", "Rotate the signing secret."},
		"event_unavailable":  {"The event’s data was erased or has expired.", "The event can no longer be delivered."},
		"event_damaged":      {"The stored event is damaged and was not sent.", "Ask the sender to publish the event again."},
		"sentinel_full":      {"The sentinel’s queue was full, so its oldest event was dropped.", "Fix the receiver."},
		"payload_too_large":  {"The event exceeds this endpoint’s size limit.", "Choose the thin envelope for the endpoint, or shorten the body with a transform."},
		"crashed":            {"An internal error prevented this delivery.", "Replay the delivery."},
	})
	return g
}()

// Funcs returns the template functions that explain codes, for the console or the portal.
func Funcs(portal bool) template.FuncMap {
	g := codes
	if portal {
		g = portalCodes
	}
	status := func(value any) string {
		name := fmt.Sprint(value)
		if name == "dead" {
			return "failed"
		}
		if name == "held" {
			return "on hold"
		}
		if name == "unproven" {
			return "no deliveries yet"
		}
		return name
	}
	return template.FuncMap{"reason": g.reason, "cause": g.cause, "advice": g.advice, "testAdvice": g.testAdvice, "destinationAdvice": g.destinationAdvice, "why": g.why, "status": status,
		"waiting": describeWait}
}

// reason says what an outcome's code means.
func (g glossary) reason(code any, status int) string {
	c := fmt.Sprint(code)
	s, ok := g[c]
	if !ok {
		return c
	}
	if status == 0 || strings.Contains(s.What, strconv.Itoa(status)) {
		return s.What
	}
	line := strings.TrimSpace(strconv.Itoa(status) + " " + http.StatusText(status))
	if c == "status_4xx" || c == "status_5xx" { // the status says it all
		return "HTTP " + line
	}
	return fmt.Sprintf("%s (%s)", strings.TrimSuffix(s.What, "."), line)
}

// cause is reason as a short clause within a sentence.
func (g glossary) cause(code any, status int) string {
	if strings.HasPrefix(fmt.Sprint(code), "status_") && status != 0 {
		return "HTTP " + strconv.Itoa(status)
	}
	sentence := strings.TrimSuffix(g.reason(code, status), ".")
	first, rest, _ := strings.Cut(sentence, " ")
	return strings.TrimSpace(strings.ToLower(first) + " " + rest)
}

const checkURLAdvice = "Check the endpoint’s URL, and that the receiver has a route for its path and HTTP method."

// adviceForStatuses replaces the general advice for a rejected request.
var adviceForStatuses = map[int]string{
	http.StatusNotFound:              checkURLAdvice,
	http.StatusMethodNotAllowed:      checkURLAdvice,
	http.StatusRequestEntityTooLarge: "Raise the receiver’s size limit.",
}

// advice says what to do about an outcome. status is 0 if there was no response.
func (g glossary) advice(code any, status int) string {
	if specific, ok := adviceForStatuses[status]; ok && fmt.Sprint(code) == "status_4xx" {
		return specific
	}
	return g[fmt.Sprint(code)].Then
}

// adviceForTests replaces advice that assumes a delivery, because a test has none to replay.
var adviceForTests = map[string]string{
	"filter_failed":     "Send a test whose data has the fields that the filter reads, or correct the filter.",
	"transform_failed":  "Send a test whose data has the fields that the transform reads, or correct the transform.",
	"status_410":        "Check that the URL is current and that the receiver accepts requests, then send another test.",
	"payload_too_large": "Send a test with less data.",
	"crashed":           "Send another test.",
}

// testAdvice says what to do after a failed test.
func (g glossary) testAdvice(code any, status int) string {
	return cmp.Or(adviceForTests[fmt.Sprint(code)], g.advice(code, status))
}

const checkDestination = "Check the URL, the region and the permissions of the credentials."

// adviceForDestinations replaces advice that assumes a receiver run by the endpoint’s owner.
var adviceForDestinations = map[string]string{
	"timeout":    "Check the URL. If it is correct, raise the endpoint’s timeout.",
	"dns":        "Check the URL for typos, especially in the region.",
	"connect":    "Check the URL’s hostname and port.",
	"tls":        "Check the URL. An S3 bucket with dots in its name needs the form https://s3.REGION.amazonaws.com/BUCKET.",
	"redirect":   checkDestination,
	"status_4xx": checkDestination,
	"status_410": checkDestination,
	"status_429": "Set a rate limit on the endpoint, or raise the service’s quota.",
	"status_5xx": "Try again when the service has recovered.",
}

// destinationAdvice says what to do if an attempt has no explanation from the destination.
func (g glossary) destinationAdvice(code any, test bool) string {
	general := g.advice(code, 0)
	if test {
		general = g.testAdvice(code, 0)
	}
	return cmp.Or(adviceForDestinations[fmt.Sprint(code)], general)
}

// DisabledBecause says why an endpoint is disabled, and what ends that.
var DisabledBecause = map[string]Explanation{
	"manual":      {"The endpoint was disabled manually.", "Enable it to receive events again, then replay the events it missed."},
	"failing":     {"The endpoint was disabled after repeated failures.", "Fix the receiver and send a test event. Then enable the endpoint and replay the events it missed."},
	"gone":        {"The endpoint was disabled because the receiver returned 410 Gone.", "Enable it when the receiver accepts requests again."},
	"url_changed": {"The endpoint’s URL was changed.", "Pending and new events are held. They are sent after a test passes or you enable the endpoint."},

	"session_not_alive": {"The endpoint’s session has ended.", "It cannot be enabled again. Reopen the session, then create a new endpoint."},
	"expired":           {"The endpoint’s sentinel has expired.", "Remove the sentinel and create a new one to keep watching."},
}

// sentinelStates say what a sentinel's status means, and what to do about it.
var sentinelStates = map[string]Explanation{
	"paused":   {"Sentinel paused", "New events are ignored and will not be sent later. Events that already matched are still delivered."},
	"error":    {"Provider error", "Fix the error above. The provider retries automatically, and events from other sources still match."},
	"orphaned": {"Session ended", "This sentinel no longer matches events. Remove it and create a new one for an active session."},
	"expired":  {"Sentinel expired", "This sentinel reached its end condition and no longer matches events. It stays listed until you remove it."},
}

// why puts the last error of a sentinel's deliveries in plain words.
func (g glossary) why(text any) string {
	code, status, _ := strings.Cut(strings.TrimPrefix(fmt.Sprint(text), "delivered_rejected: "), ": HTTP ")
	n, _ := strconv.Atoi(status) // 0: there was no answer
	return g.reason(code, n)
}
