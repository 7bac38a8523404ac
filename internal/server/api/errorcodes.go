package api

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/api/reference"
	"github.com/surehook/surehook/internal/server/httperror"
)

// requestCodes documents the error codes of requests.
var requestCodes = func() (codes []reference.Code) {
	for _, c := range httperror.Codes {
		codes = append(codes, reference.Code{Name: string(c.Code), Status: c.Status, Meaning: c.Meaning, Action: c.Action})
	}
	return codes
}()

func deliveryCode(code surehook.Code, meaning, action string) reference.Code {
	return reference.Code{Name: string(code), Meaning: meaning, Action: action}
}

// deliveryCodes explains why an attempt or a delivery failed.
var deliveryCodes = []reference.Code{
	deliveryCode(surehook.Timeout, "The receiver did not respond within the endpoint's timeout.",
		"Respond before doing slow work, or raise `limits.timeout_ms`."),
	deliveryCode(surehook.DNS, "The host name did not resolve.",
		"Check the URL and its DNS records. Give an internal host's full name, because search domains are not used."),
	deliveryCode(surehook.TLS, "The TLS handshake failed, or the certificate is not trusted.",
		"Check the certificate's expiry date, host names and chain, and the server's TLS versions and cipher suites."),
	deliveryCode(surehook.Connect, "The connection failed, or it closed before a valid response.",
		"Check that the receiver is running and that its firewall allows the request."),
	deliveryCode(surehook.Redirect, "The receiver responded with 3xx. Redirects are never followed.",
		"Change the endpoint's URL to the final address."),
	deliveryCode(surehook.Status4xx, "The receiver responded with a 4xx status other than 410 or 429.",
		"Read the attempt's response. Check the path, the signing secret and any custom headers."),
	deliveryCode(surehook.Status410, "The receiver responded with 410 Gone. The standard profile fails the delivery and disables the endpoint. The svix profile retries the delivery.",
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
	deliveryCode(surehook.EventDamaged, "The stored event is damaged and cannot be decoded, so it was not sent.",
		"Check the database's storage. Restore the row from a backup and replay, or publish a new event."),
	deliveryCode(surehook.EventInvalid, "The event was enqueued in a transaction, or came from GitHub or the relay, and does not match its type's schema.",
		"The log names the invalid fields. Publish corrected data under a new ID, or replay the failed delivery to send the event as it is."),
	deliveryCode(surehook.CanceledDelivery, "The delivery was canceled. Only endpoints with the `pylota` or `sentinel` profile get this record.",
		"Replay the event by its ID if the receiver needs it after all."),
	deliveryCode(surehook.EventIDConflict, "Another event took this event's ID while it was enqueued. It is kept under a new ID.",
		"Replay the failed delivery if the receiver needs both events. Give different events different IDs."),
	deliveryCode(surehook.EndpointDisabled, "The endpoint was disabled while the delivery was pending.",
		"Enable the endpoint, then replay with status `missed`."),
	deliveryCode(surehook.PayloadTooLarge, "The request body exceeds the limit of the endpoint's profile or destination.",
		"Publish smaller events, or use the thin envelope or a transform."),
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
	deliveryCode(surehook.TransformFailed, "The endpoint's transform or request transform failed for this event.",
		"Read the attempt's message, correct the transform, then replay."),
	deliveryCode(surehook.TokenFailed, "No OAuth 2.0 access token could be obtained.",
		"Read the attempt's message. Check the token URL, client ID, client secret and scopes."),
	deliveryCode(surehook.CredentialsFailed, "A destination's role could not be assumed, or the server has no AWS credentials.",
		"Read the attempt's message. Check the role's trust policy and its external ID."),
	deliveryCode(surehook.DestinationFailed, "A destination responded with 2xx, but reported a failed entry or did not confirm the message.",
		"Read the attempt's message. Check the URL and the permissions."),
	deliveryCode(surehook.MessageRejected, "The destination can never accept this message, so it is not retried.",
		"Read the attempt's message, change the envelope or the transform, then replay."),
	deliveryCode(surehook.LogForgeable, "The relay read the event from a log to which a client can add lines, so it was not sent.",
		"Change Traefik's log formats to JSON. Review the failed deliveries, and replay the real ones."),
	deliveryCode(surehook.Interrupted, "The server shut down before the receiver responded. The attempt uses no retry, and does not count against the endpoint.",
		"Nothing: the delivery is sent again. To avoid the duplicate, set `--shutdown-grace` above the endpoint's timeout."),
	deliveryCode(surehook.Crashed, "The attempt failed inside Surehook, or the server crashed repeatedly while it held this delivery.",
		"Check the server's log and memory limit, then replay."),
}
