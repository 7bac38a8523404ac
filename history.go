package surehook

// Header is one HTTP header field.
type Header struct{ Name, Value string }

// SentRequest is the request of an attempt. The signature, the values of custom headers
// except Content-Type, and credentials in the URL are replaced with "[hidden]".
type SentRequest struct {
	URL       string
	Headers   []Header // in the order sent, without Host and Content-Length
	Body      []byte   // nil if the event was erased or the exact bytes cannot be reproduced
	EventType string   // differs from the stored event's type only for a test
	Method    string

	// BatchSize is the number of events in a batch, and 0 for another request. The Body of
	// a batch has only the attempt's event. SingleID is the webhook-id of that Body.
	BatchSize int
	SingleID  string

	// Destination is set if the request carried a message to an AWS service. Body is then
	// the message's body, and Headers has the values that traveled beside it.
	Destination DestinationType

	// Incomplete is set if a request transform added to the request, and URL and Headers
	// lack those values. They are not stored, but computed again from the event.
	Incomplete bool
}
