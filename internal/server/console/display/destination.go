package display

import (
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/destination"
	"github.com/surehook/surehook/internal/server/console/kit/format"
)

// TargetKind has the texts that depend on where an endpoint delivers.
type TargetKind struct {
	Type         surehook.DestinationType // empty for a webhook
	Title, About string

	URLLabel, Example, URLHint string

	Carried      string // the name of the values that travel beside the body
	HeaderPrefix string // precedes the names of the webhook-* headers there
	Unsigned     bool
}

var webhookKind = TargetKind{URLLabel: "Endpoint URL", Example: "https://hooks.example.com/in", Carried: "Headers"}

var destinationKinds = map[surehook.DestinationType]*TargetKind{
	surehook.DestinationSQS: {
		Type:     surehook.DestinationSQS,
		Title:    "Amazon SQS",
		About:    "Each event becomes a message in your queue.",
		URLLabel: "Queue URL",
		Example:  "https://sqs.us-east-1.amazonaws.com/123456789012/orders",
		URLHint:  "Copy it from the queue’s details in AWS. Standard and FIFO queues both work.",
		Carried:  "Attributes",
	},
	surehook.DestinationS3: {
		Type:         surehook.DestinationS3,
		Title:        "Amazon S3",
		About:        "Each event becomes an object in your bucket.",
		URLLabel:     "Bucket URL",
		Example:      "https://my-bucket.s3.us-east-1.amazonaws.com/events",
		URLHint:      "The path is an optional key prefix. For an S3-compatible service, use https://HOST/BUCKET/PREFIX.",
		Carried:      "Object headers",
		HeaderPrefix: "x-amz-meta-",
	},
	surehook.DestinationEventBridge: {
		Type:     surehook.DestinationEventBridge,
		Title:    "Amazon EventBridge",
		About:    "Each event is put on your event bus.",
		URLLabel: "Service endpoint URL",
		Example:  "https://events.us-east-1.amazonaws.com",
		URLHint:  "Use the endpoint of the event bus’s region, without a path.",
		Carried:  "Resources",
		Unsigned: true,
	},
}

// KindOf returns the texts for a type of destination, or those of a webhook.
func KindOf(t surehook.DestinationType) *TargetKind {
	if kind, found := destinationKinds[t]; found {
		return kind
	}
	return &webhookKind
}

// AWS returns the zero value if the endpoint has none.
func (e Endpoint) AWS() surehook.Destination {
	d := format.ValueOrZero(e.Destination)
	return surehook.Destination{
		Type:       surehook.DestinationType(d.Type),
		Region:     d.Region,
		Auth:       surehook.DestinationAuth(d.Auth),
		RoleARN:    d.RoleARN,
		ExternalID: d.ExternalID,
		EventBus:   d.EventBus,
		Source:     d.Source,
	}
}

// Kind returns the texts for the endpoint's type of destination, or those of a webhook.
func (e Endpoint) Kind() *TargetKind { return KindOf(e.AWS().Type) }

// Explanation returns the attempt's message as a sentence if it is a destination's error or
// warning, which says what to do. Other messages are not returned, because those of network
// errors can name the operator's addresses.
func (a Attempt) Explanation() string {
	message := string(a.Message)
	if message == "" || !a.hasDestinationMessage() {
		return ""
	}
	return strings.ToUpper(message[:1]) + strings.TrimSuffix(message[1:], ".") + "."
}

// hasDestinationMessage does not ask the endpoint, which may have changed since the attempt.
func (a Attempt) hasDestinationMessage() bool {
	if a.Status == "succeeded" {
		return a.Test
	}
	return destination.Explains(surehook.Code(a.Error), string(a.Message))
}
