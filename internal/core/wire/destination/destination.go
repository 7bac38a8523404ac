// Package destination has the wire formats of Amazon SQS, S3 and EventBridge. It wraps
// an endpoint's usual body in a request, and interprets the response. It neither signs
// nor sends requests.
package destination

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
)

// service is the part of a destination that depends on its type.
type service struct {
	name        string // for messages
	signingName string
	action      string // the IAM permission that a delivery needs
	urlForm     string // completes "the URL must be …"
	checkURL    func(*url.URL) error
	request     func(*surehook.Destination, *url.URL, *Message) (*Request, error)
	// failure returns the error in a 2xx response, or nil if it confirms that the message was stored.
	failure  func(*Message, *egress.Result) *serviceError
	causes   map[string]cause                             // of the error codes that mean something else at other services
	carried  func(*Message) []egress.Field                // see Carried
	resource func(*surehook.Destination, *url.URL) string // the ARN in an IAM policy
}

var services = map[surehook.DestinationType]*service{
	surehook.DestinationSQS: {
		name:        "SQS",
		signingName: "sqs",
		action:      "sqs:SendMessage",
		urlForm:     queueURLForm,
		checkURL:    checkQueueURL,
		request:     sendMessage,
		failure:     sendMessageFailure,
		carried:     sqsAttributes,
		resource:    queueARN,
	},
	surehook.DestinationS3: {
		name:        "S3",
		signingName: "s3",
		action:      "s3:PutObject",
		urlForm:     bucketURLForm,
		checkURL:    checkBucketURL,
		request:     putObject,
		failure:     putObjectFailure,
		carried:     objectHeaders,
		resource:    objectsARN,
	},
	surehook.DestinationEventBridge: {
		name:        "EventBridge",
		signingName: "events",
		action:      "events:PutEvents",
		urlForm:     serviceURLForm,
		checkURL:    checkServiceURL,
		request:     putEvents,
		failure:     putEventsFailure,
		causes:      map[string]cause{"InvalidArgument": invalidMessage},
		carried:     entryResources,
		resource:    busARN,
	},
}

// Known reports whether this release can deliver to a type. The other functions of this
// package, except Normalize and CheckScheme, require a known type.
func Known(t surehook.DestinationType) bool { return services[t] != nil }

// Types lists the known types.
func Types() []surehook.DestinationType { return slices.Sorted(maps.Keys(services)) }

// Name returns the service's name for people.
func Name(t surehook.DestinationType) string { return services[t].name }

// SigningName returns the service's name in a SigV4 signature.
func SigningName(t surehook.DestinationType) string { return services[t].signingName }

// Message is one event for one endpoint, with the headers and body of an ordinary request.
type Message struct {
	EndpointID string
	Event      *surehook.Event
	Header     []egress.Field
	Body       []byte
}

func (m *Message) header(name string) string {
	for _, f := range m.Header {
		if strings.EqualFold(f.Name, name) {
			return f.Value
		}
	}
	return ""
}

// Request is an unsigned request to a service.
type Request struct {
	Method string
	URL    string
	Header []egress.Field
	Body   []byte
}

// Rejection is the error for a message that the service can never accept.
type Rejection struct {
	Code   surehook.Code
	Reason string
}

func (r *Rejection) Error() string { return r.Reason }

func rejected(format string, args ...any) error {
	return &Rejection{Code: surehook.MessageRejected, Reason: fmt.Sprintf(format, args...)}
}

const (
	tooLargePrefix = "the message has "
	shrinkAdvice   = "use the thin envelope or a transform, or deliver to S3"
)

func tooLarge(service string, size, limit int) error {
	reason := fmt.Sprintf("%s%d bytes with its attributes, and %s accepts at most %d; %s", tooLargePrefix, size, service, limit, shrinkAdvice)
	return &Rejection{Code: surehook.PayloadTooLarge, Reason: reason}
}

// NewRequest returns the request that delivers m to the destination at endpointURL.
// Its error is a *Rejection if the message is at fault.
func NewRequest(d *surehook.Destination, endpointURL string, m *Message) (*Request, error) {
	u, err := parseURL(endpointURL)
	if err != nil {
		return nil, err
	}
	return services[d.Type].request(d, u, m)
}

// parseURL keeps the URL out of its error.
func parseURL(endpointURL string) (*url.URL, error) {
	u, err := url.Parse(endpointURL)
	if err != nil {
		return nil, surehook.Invalid("url", "is not a valid URL; write a percent sign as %25")
	}
	return u, nil
}

// Carried returns the values that travel beside a message's body: the attributes of an SQS
// message, the headers of an S3 object, or the resources of an EventBridge event.
func Carried(t surehook.DestinationType, m *Message) []egress.Field { return services[t].carried(m) }

// attributesOf returns the headers that describe a delivery, with names in lower case.
func attributesOf(header []egress.Field) []egress.Field {
	var attributes []egress.Field
	for _, f := range header {
		name := strings.ToLower(f.Name)
		if isAttribute(name) && f.Value != "" {
			attributes = append(attributes, egress.Field{Name: name, Value: f.Value})
		}
	}
	return attributes
}

func isAttribute(name string) bool {
	return strings.HasPrefix(name, "webhook-") || strings.HasPrefix(name, "surehook-") || name == "traceparent" || name == "tracestate"
}

// jsonRequest returns a call in AWS's JSON protocol, which always goes to the root path.
func jsonRequest(u *url.URL, version, target string, input any) (*Request, error) {
	var body bytes.Buffer
	encoder := json.NewEncoder(&body)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(input); err != nil {
		return nil, fmt.Errorf("encoding %s: %w", target, err)
	}
	header := []egress.Field{
		{Name: "Content-Type", Value: "application/x-amz-json-" + version},
		{Name: "X-Amz-Target", Value: target},
	}
	return &Request{Method: http.MethodPost, URL: origin(u) + "/", Header: header, Body: body.Bytes()}, nil
}

func origin(u *url.URL) string { return u.Scheme + "://" + u.Host }

// segments returns the decoded parts of a URL's path. A trailing slash makes no difference.
func segments(u *url.URL) []string {
	path := strings.TrimSuffix(strings.TrimPrefix(u.Path, "/"), "/")
	if path == "" {
		return nil
	}
	return strings.Split(path, "/")
}
