package source

import "errors"

// Reason names the kind of a source's failure, for metrics and logs.
type Reason string

// The reasons.
const (
	ReasonBroker      Reason = "broker"      // the broker is unreachable, or fails in another way
	ReasonCredentials Reason = "credentials" // the password or the key is missing or wrong
	ReasonPermission  Reason = "permission"  // the login may not read or acknowledge messages
	ReasonNotFound    Reason = "not_found"   // the topic, queue or table does not exist
	ReasonQueueType   Reason = "queue_type"  // the queue is a RabbitMQ stream
	ReasonSetup       Reason = "setup"       // the outbox table or its server is unsuitable, or a Kafka source needs start
	ReasonStore       Reason = "store"       // Surehook's database fails
	ReasonTransform   Reason = "transform"   // the transform fails for many messages
	ReasonMessages    Reason = "messages"    // many messages are not valid events
	ReasonSignature   Reason = "signature"   // no webhook has a valid signature
	// ReasonSecondReader means that another installation or source reads the outbox table.
	ReasonSecondReader Reason = "second_reader"
)

// Reasons lists all reasons.
var Reasons = []Reason{ReasonBroker, ReasonCredentials, ReasonPermission, ReasonNotFound, ReasonQueueType, ReasonSetup,
	ReasonStore, ReasonTransform, ReasonMessages, ReasonSignature, ReasonSecondReader}

type reasonError struct {
	error
	reason Reason
}

func (e *reasonError) Unwrap() error { return e.error }

// WithReason attaches a reason to an error, without changing its text.
func WithReason(reason Reason, err error) error {
	return &reasonError{error: err, reason: reason}
}

// ReasonOf returns the reason that is attached to an error, or fallback if there is none.
func ReasonOf(err error, fallback Reason) Reason {
	if attached, ok := errors.AsType[*reasonError](err); ok {
		return attached.reason
	}
	return fallback
}

// failureReason returns why an error causes a state, or "" if the state is not a failure.
func failureReason(state State, err error) Reason {
	switch state {
	case Disconnected:
		return ReasonOf(err, ReasonBroker)
	case Blocked:
		return ReasonOf(err, ReasonStore)
	default:
		return ""
	}
}
