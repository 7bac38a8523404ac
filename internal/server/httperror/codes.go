package httperror

import (
	"net/http"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/sentinel"
)

// Code is an error code with its HTTP status and its documentation.
type Code struct {
	Code            surehook.ErrorCode
	Status          int
	Meaning, Action string
}

// StatusOf returns the HTTP status of an error code.
func StatusOf(code surehook.ErrorCode) int {
	for _, c := range Codes {
		if c.Code == code {
			return c.Status
		}
	}
	return http.StatusInternalServerError
}

// Codes is the source of error statuses, of /docs and of docs/errors.md.
var Codes = []Code{
	{surehook.InvalidRequest, http.StatusBadRequest,
		"A field, parameter or header is missing, unknown or invalid.",
		"Correct the fields listed in `errors`."},
	{surehook.Unauthorized, http.StatusUnauthorized,
		"The API key is missing, unknown or revoked.",
		"Send a valid key as `Authorization: Bearer KEY`."},
	{surehook.Forbidden, http.StatusForbidden,
		"The API key lacks a permission, its scope is too narrow, or its tenant is suspended.",
		"Use a key with the permission in `details.required` or the scope in `details.scope`."},
	{surehook.NotFound, http.StatusNotFound,
		"The path or object does not exist, has expired, or is outside the key's scope.",
		"Check the ID and the key's tenant."},
	{CodeMethod, http.StatusMethodNotAllowed,
		"The path does not support this HTTP method.",
		"Use a method from the `Allow` header."},
	{CodeTimeout, http.StatusRequestTimeout,
		"The request body was incomplete or arrived too slowly.",
		"Send the request again."},
	{surehook.Conflict, http.StatusConflict,
		"The request conflicts with existing data, such as an event ID or `Idempotency-Key` reused with different content.",
		"Read `detail`. Use a new ID or key for new content."},
	{surehook.NotAlive, http.StatusConflict,
		"The pull session was closed or was idle for too long.",
		"Open it again with `anew` set to true."},
	{surehook.CursorExpired, http.StatusGone,
		"Events were dropped from the inbox before they were acknowledged.",
		"Continue from `details.next_cursor`, and replay the dropped events if you need them."},
	{surehook.TooLarge, http.StatusRequestEntityTooLarge,
		"The request body or the event data exceeds its size limit.",
		"Send less data or split the batch. For larger events, raise `max-event-bytes`."},
	{CodeMedia, http.StatusUnsupportedMediaType,
		"The operation does not accept this content type or encoding.",
		"Send UTF-8 with `Content-Type: application/json`."},
	{surehook.LimitReached, http.StatusUnprocessableEntity,
		"The tenant, partner or platform has reached its limit of endpoints or sentinels.",
		"Delete one, or raise `max-webhooks` or `max-sentinels`."},
	{CodeRateLimited, http.StatusTooManyRequests,
		"The limit named in `details.limit` was reached. The request had no effect.",
		"Retry after the number of seconds in `Retry-After`."},
	{surehook.TenantQuota, http.StatusTooManyRequests,
		"The event does not fit in the tenant's daily quota that `details.limit` names. It was not stored.",
		"Raise the quota, or publish the event after `details.resets_at`, which is midnight in UTC."},
	{surehook.Internal, http.StatusInternalServerError,
		"The server failed unexpectedly.",
		"Search the server log for `request_id`."},
	{surehook.Unavailable, http.StatusServiceUnavailable,
		"The database is unavailable or overloaded, or the server is too busy to validate an event. The request may have taken effect.",
		"Retry with the same `Idempotency-Key`, or with the event IDs in `details.ids`."},
	{surehook.Stopping, http.StatusServiceUnavailable,
		"The server is shutting down.",
		"Retry after the restart or on another node."},
	{sentinel.MissingSubject, http.StatusBadRequest,
		"The sentinel has no subject to watch.",
		"Set `subject`, `prUrl`, or a subject in every `match` rule."},
	{sentinel.AmbiguousSubject, http.StatusBadRequest,
		"The sentinel has both `subject` and `prUrl`.",
		"Remove one of them."},
	{sentinel.InvalidPRURL, http.StatusBadRequest,
		"`prUrl` is not the URL of a pull request.",
		"Use the form `https://github.com/OWNER/REPO/pull/NUMBER`."},
	{sentinel.NoCallerIdentity, http.StatusBadRequest,
		"The sentinel does not name the session that receives its events.",
		"Set `sessionId` or `target.sessionId`."},
	{sentinel.UnknownProvider, http.StatusBadRequest,
		"The sentinel provider does not exist.",
		"Choose one from `GET /v1/sentinel-providers`."},
	{sentinel.CreateFailed, http.StatusUnprocessableEntity,
		"The sentinel's callback failed verification.",
		"Check `details.reason`. The callback must echo the challenge within 10 seconds."},
	{sentinel.NotImplemented, http.StatusNotImplemented,
		"This kind of sentinel target is not supported.",
		"Use a `webhook` or `session` target."},
	{sentinel.ProviderCreateFailed, http.StatusBadGateway,
		"The sentinel provider could not start watching.",
		"Read `detail`, and check the provider with `GET /v1/sentinel-providers`."},
	{sentinel.ProviderFailed, http.StatusBadGateway,
		"The sentinel provider could not poll for events.",
		"Check the provider's credentials and connection, then retry."},
}
