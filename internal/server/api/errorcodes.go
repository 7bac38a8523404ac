package api

import (
	"net/http"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/sentinel"
	"github.com/surehook/surehook/internal/server/api/reference"
)

func requestCode(code surehook.ErrorCode, status int, meaning, action string) reference.Code {
	return reference.Code{Name: string(code), Status: status, Meaning: meaning, Action: action}
}

func deliveryCode(code surehook.Code, meaning, action string) reference.Code {
	return reference.Code{Name: string(code), Meaning: meaning, Action: action}
}

// statusOf returns the HTTP status of an error code.
func statusOf(code surehook.ErrorCode) int {
	for _, c := range requestCodes {
		if c.Name == string(code) {
			return c.Status
		}
	}
	return http.StatusInternalServerError
}

// requestCodes is the source of error statuses, of /docs and of docs/errors.md.
var requestCodes = []reference.Code{
	requestCode(surehook.InvalidRequest, http.StatusBadRequest,
		"A field, parameter or header is missing, unknown or invalid.",
		"Correct the fields listed in `errors`."),
	requestCode(surehook.Unauthorized, http.StatusUnauthorized,
		"The API key is missing, unknown or revoked.",
		"Send a valid key as `Authorization: Bearer KEY`."),
	requestCode(surehook.Forbidden, http.StatusForbidden,
		"The API key lacks a permission, or its scope is too narrow.",
		"Use a key with the permission in `details.required` or the scope in `details.scope`."),
	requestCode(surehook.NotFound, http.StatusNotFound,
		"The path or object does not exist, has expired, or is outside the key's scope.",
		"Check the ID and the key's tenant."),
	requestCode(codeMethod, http.StatusMethodNotAllowed,
		"The path does not support this HTTP method.",
		"Use a method from the `Allow` header."),
	requestCode(codeTimeout, http.StatusRequestTimeout,
		"The request body was incomplete or arrived too slowly.",
		"Send the request again."),
	requestCode(surehook.Conflict, http.StatusConflict,
		"The request conflicts with existing data, such as an event ID or `Idempotency-Key` reused with different content.",
		"Read `detail`. Use a new ID or key for new content."),
	requestCode(surehook.NotAlive, http.StatusConflict,
		"The pull session was closed or was idle for too long.",
		"Open it again with `anew` set to true."),
	requestCode(surehook.CursorExpired, http.StatusGone,
		"Events were dropped from the inbox before they were acknowledged.",
		"Continue from `details.next_cursor`, and replay the dropped events if you need them."),
	requestCode(surehook.TooLarge, http.StatusRequestEntityTooLarge,
		"The request body or the event data exceeds its size limit.",
		"Send less data or split the batch. For larger events, raise `max-event-bytes`."),
	requestCode(codeMedia, http.StatusUnsupportedMediaType,
		"The operation does not accept this content type or encoding.",
		"Send UTF-8 with `Content-Type: application/json`."),
	requestCode(surehook.LimitReached, http.StatusUnprocessableEntity,
		"The tenant, partner or platform has reached its limit of endpoints or sentinels.",
		"Delete one, or raise `max-webhooks` or `max-sentinels`."),
	requestCode(codeRateLimited, http.StatusTooManyRequests,
		"The limit named in `details.limit` was reached. The request had no effect.",
		"Retry after the number of seconds in `Retry-After`."),
	requestCode(surehook.Internal, http.StatusInternalServerError,
		"The server failed unexpectedly.",
		"Search the server log for `request_id`."),
	requestCode(surehook.Unavailable, http.StatusServiceUnavailable,
		"The database is unavailable or overloaded. The request may have taken effect.",
		"Retry with the same `Idempotency-Key`, or with the event IDs in `details.ids`."),
	requestCode(surehook.Stopping, http.StatusServiceUnavailable,
		"The server is shutting down.",
		"Retry after the restart or on another node."),
	requestCode(sentinel.MissingSubject, http.StatusBadRequest,
		"The sentinel has no subject to watch.",
		"Set `subject`, `prUrl`, or a subject in every `match` rule."),
	requestCode(sentinel.AmbiguousSubject, http.StatusBadRequest,
		"The sentinel has both `subject` and `prUrl`.",
		"Remove one of them."),
	requestCode(sentinel.InvalidPRURL, http.StatusBadRequest,
		"`prUrl` is not the URL of a pull request.",
		"Use the form `https://github.com/OWNER/REPO/pull/NUMBER`."),
	requestCode(sentinel.NoCallerIdentity, http.StatusBadRequest,
		"The sentinel does not name the session that receives its events.",
		"Set `sessionId` or `target.sessionId`."),
	requestCode(sentinel.UnknownProvider, http.StatusBadRequest,
		"The sentinel provider does not exist.",
		"Choose one from `GET /v1/sentinel-providers`."),
	requestCode(sentinel.CreateFailed, http.StatusUnprocessableEntity,
		"The sentinel's callback failed verification.",
		"Check `details.reason`. The callback must echo the challenge within 10 seconds."),
	requestCode(sentinel.NotImplemented, http.StatusNotImplemented,
		"This kind of sentinel target is not supported.",
		"Use a `webhook` or `session` target."),
	requestCode(sentinel.ProviderCreateFailed, http.StatusBadGateway,
		"The sentinel provider could not start watching.",
		"Read `detail`, and check the provider with `GET /v1/sentinel-providers`."),
	requestCode(sentinel.ProviderFailed, http.StatusBadGateway,
		"The sentinel provider could not poll for events.",
		"Check the provider's credentials and connection, then retry."),
}

// deliveryCodes explains why an attempt or a delivery failed.
var deliveryCodes = []reference.Code{
	deliveryCode(surehook.Timeout, "The receiver did not respond within the endpoint's timeout.",
		"Respond before doing slow work, or raise `limits.timeout_ms`. PATCH replaces all of `limits`, so send its other fields too."),
	deliveryCode(surehook.DNS, "The host name did not resolve.",
		"Check the URL and its public DNS records."),
	deliveryCode(surehook.TLS, "The TLS handshake failed, or the certificate is not trusted.",
		"Check the certificate's expiry date, host names and chain."),
	deliveryCode(surehook.Connect, "The connection failed, or it closed before a valid response.",
		"Check that the receiver is running and that its firewall allows the request."),
	deliveryCode(surehook.Redirect, "The receiver responded with 3xx. Redirects are never followed.",
		"Change the endpoint's URL to the final address."),
	deliveryCode(surehook.Status4xx, "The receiver responded with a 4xx status other than 410 or 429.",
		"Read the attempt's response. Check the path, the signing secret and any custom headers."),
	deliveryCode(surehook.Status410, "The receiver responded with 410 Gone. The delivery is not retried, and the standard profile disables the endpoint.",
		"If this was a mistake, fix the receiver, enable the endpoint and replay."),
	deliveryCode(surehook.Status429, "The receiver responded with 429 Too Many Requests.",
		"Lower `limits.rate_per_second` or `limits.concurrency`."),
	deliveryCode(surehook.Status5xx, "The receiver responded with 5xx, or with another status outside 200 to 499.",
		"Read the attempt's response and the receiver's log."),
	deliveryCode(surehook.SSRFBlocked, "The SSRF guard blocked a private or reserved address.",
		"Use a public address. For development, set `allow-networks`."),
	deliveryCode(surehook.InvalidURL, "The server's current settings do not allow the endpoint's URL.",
		"Change the URL, or restore the `allow-networks` setting."),
	deliveryCode(surehook.SecretUnavailable, "The endpoint's signing secret, URL or headers cannot be decrypted.",
		"Restore the master key, or rotate the secret and set the URL and headers again."),
	deliveryCode(surehook.EventUnavailable, "The event was erased or expired before it was delivered.",
		"Publish a new event if the receiver still needs it."),
	deliveryCode(surehook.EndpointDisabled, "The endpoint was disabled while the delivery was pending.",
		"Enable the endpoint, then replay with status `missed`."),
	deliveryCode(surehook.PayloadTooLarge, "The request body exceeds the limit of the endpoint's profile.",
		"Publish smaller events, or use another profile."),
	deliveryCode(surehook.InboxFull, "The inbox was full, and this was its oldest event.",
		"Pull more often, or raise `inbox-events` or `inbox-bytes`. Then replay."),
	deliveryCode(surehook.SessionEnded, "The pull session ended before the event was acknowledged.",
		"Pull more often, or raise `session-idle`."),
	deliveryCode(surehook.ExpiredSentinel, "The sentinel expired before the event was delivered.",
		"Create a sentinel with a later `until`."),
	deliveryCode(surehook.RemovedSentinel, "The sentinel was deleted before the event was delivered.",
		"Create a new sentinel if you still need its events."),
	deliveryCode(surehook.SentinelFull, "The sentinel had too many pending deliveries, and this was the oldest.",
		"Fix the callback, or narrow the sentinel's match rules."),
	deliveryCode(surehook.FilterFailed, "The endpoint's filter could not be evaluated for this event.",
		"Read the attempt's message, correct the filter, then replay."),
	deliveryCode(surehook.TransformFailed, "The endpoint's transform could not produce a body for this event.",
		"Read the attempt's message, correct the transform, then replay."),
	deliveryCode(surehook.TokenFailed, "No OAuth 2.0 access token could be obtained.",
		"Read the attempt's message. Check the token URL, client ID, client secret and scopes."),
	deliveryCode(surehook.Crashed, "The attempt failed inside Surehook, or the server crashed repeatedly while it held this delivery.",
		"Check the server's log and memory limit, then replay."),
}
