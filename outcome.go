package surehook

// Code says how one attempt ended. An empty code is success. Codes are stored
// with each attempt and are part of the public contract: they never change.
type Code string

// The outcome codes of an attempt.
const (
	OK                Code = ""
	Timeout           Code = "timeout"            // the attempt's one deadline passed, in whichever phase
	DNS               Code = "dns"                // no usable answer for the host name
	TLS               Code = "tls"                // handshake or certificate refused
	Connect           Code = "connect"            // no connection, or it broke before an answer
	Redirect          Code = "redirect"           // 3xx; never followed
	Status4xx         Code = "status_4xx"         // any 4xx without a code of its own
	Status410         Code = "status_410"         // the receiver says "stop for ever"
	Status429         Code = "status_429"         // the receiver says "slower"
	Status5xx         Code = "status_5xx"         // 5xx, and any status outside 200–499: a 101 or a 600 too
	SSRFBlocked       Code = "ssrf_blocked"       // the guard refused the address
	InvalidURL        Code = "invalid_url"        // the guard refused the URL itself
	SecretUnavailable Code = "secret_unavailable" // the endpoint's secret can't be unsealed
	EventUnavailable  Code = "event_unavailable"  // the event's bytes are gone (retention, erasure)
	EndpointDisabled  Code = "endpoint_disabled"  // disabled while the delivery waited
	PayloadTooLarge   Code = "payload_too_large"  // the rendered body is over the profile's bound
	InboxFull         Code = "inbox_full"         // the inbox held more than it may, and this was its oldest
	SessionEnded      Code = "session_ended"      // the session ended before it was pulled
	ExpiredSentinel   Code = "sentinel_expired"   // its sentinel's time was over before it was sent
	RemovedSentinel   Code = "sentinel_removed"   // its sentinel was removed before it was sent
	SentinelFull      Code = "sentinel_full"      // more waited for its sentinel than may, and this was the oldest
	Crashed           Code = "crashed"            // the row was lost with its process too often
	TokenFailed       Code = "token_failed"       // no OAuth 2.0 access token could be obtained
	FilterFailed      Code = "filter_failed"      // the endpoint's filter could not be evaluated for this event
	TransformFailed   Code = "transform_failed"   // the endpoint's transform or request transform failed for this event
	CredentialsFailed Code = "credentials_failed" // no AWS credentials could be obtained for a destination
	DestinationFailed Code = "destination_failed" // a destination responded with 2xx, but did not accept the message
	MessageRejected   Code = "message_rejected"   // a destination can never accept this message
	Interrupted       Code = "interrupted"        // a shutdown ended the attempt; the delivery is sent again without using a retry
	EventDamaged      Code = "event_damaged"      // the stored event cannot be decoded
	EventIDConflict   Code = "event_id_conflict"  // another event took its ID while it waited in the outbox
	LogForgeable      Code = "log_forgeable"      // the relay read it from a log to which a client can add lines
	EventInvalid      Code = "event_invalid"      // the event was accepted before its type's schema rejected it
	CanceledDelivery  Code = "canceled"           // the delivery was canceled; recorded only under the pylota and sentinel profiles
)

// Final reports whether another attempt can't change the outcome, whatever the
// profile says. A refused URL is none: it was fine when the endpoint was made,
// so it is this process's settings that refuse it, and those may be put right.
func (c Code) Final() bool {
	switch c {
	case EventUnavailable, EndpointDisabled, PayloadTooLarge, InboxFull, SessionEnded, ExpiredSentinel, RemovedSentinel, SentinelFull, Crashed,
		FilterFailed, TransformFailed, MessageRejected, EventDamaged, EventIDConflict, EventInvalid, LogForgeable, CanceledDelivery:
		return true
	}
	return false
}

// Decision is what an attempt means for its delivery.
type Decision uint8

// The decisions.
const (
	DecisionRelease    Decision = iota // no attempt was made: the delivery stays pending, and nothing is counted
	DecisionComplete                   // the attempt succeeded
	DecisionRetry                      // the attempt failed, and another follows
	DecisionFail                       // the last attempt failed: the delivery becomes a dead letter
	DecisionRecordOnly                 // a test or an interrupted attempt, which changes no delivery
	DecisionSkip                       // the endpoint's filter rejected the event: the delivery ends without a record
)

// Ours tells codes of attempts that made or finished no request for a reason of our own: they
// say nothing about the receiver.
func (c Code) Ours() bool {
	switch c {
	case SecretUnavailable, EventUnavailable, EndpointDisabled, PayloadTooLarge, InboxFull, SessionEnded, ExpiredSentinel, RemovedSentinel, SentinelFull, Crashed,
		EventDamaged, EventIDConflict, EventInvalid, FilterFailed, TransformFailed, MessageRejected, LogForgeable, Interrupted, CanceledDelivery:
		return true
	}
	return false
}
