package surehook

import (
	"context"
	"errors"
	"net/http"
	"time"
)

// DestinationType names an AWS service that an endpoint can deliver to.
type DestinationType string

// The types of destinations.
const (
	DestinationSQS         DestinationType = "sqs"
	DestinationS3          DestinationType = "s3"
	DestinationEventBridge DestinationType = "eventbridge"
)

// DestinationTypes returns all types of destinations.
func DestinationTypes() []DestinationType {
	return []DestinationType{DestinationSQS, DestinationS3, DestinationEventBridge}
}

// DestinationAuth is the source of a destination's AWS credentials.
type DestinationAuth string

// The sources of credentials.
const (
	AuthKeys   DestinationAuth = "keys"   // the destination's access key
	AuthRole   DestinationAuth = "role"   // a role that the server assumes
	AuthServer DestinationAuth = "server" // the server's own identity; for platform endpoints only
)

// Destination makes an endpoint deliver to an AWS service instead of a webhook receiver.
// The endpoint's URL names the queue, the bucket or the EventBridge service endpoint.
//
// The engine takes AccessKeyID and SecretAccessKey in clear text. In an Endpoint, both
// hold ciphertext.
type Destination struct {
	Type   DestinationType
	Region string // default: the region in the URL's host name

	// Auth follows from the fields below if it is empty. With none of them, an update keeps
	// the stored keys, and a new destination gets AuthServer.
	Auth            DestinationAuth
	AccessKeyID     string `json:",omitempty"`
	SecretAccessKey string `json:",omitempty"`
	RoleARN         string `json:",omitempty"`
	ExternalID      string `json:",omitempty"` // set by the engine for a role

	EventBus string `json:",omitempty"` // EventBridge only: the bus's name or ARN
	Source   string `json:",omitempty"` // EventBridge only: the events' source; default "surehook"
}

// AWSProvider supplies credentials to destinations that have no keys of their own.
// Package engine/awsprovider implements it with the AWS SDK. The text of an error is
// shown to the endpoint's owner, unless the error wraps ErrNoAWSIdentity.
type AWSProvider interface {
	// Credentials returns the server's own credentials.
	Credentials(ctx context.Context) (AWSCredentials, error)
	// Principal returns the ARN that a role's trust policy must name.
	Principal(ctx context.Context) (string, error)
	// AssumeRole returns temporary credentials. It must not cache them, and its error must
	// wrap ErrRoleDenied if STS denies access.
	AssumeRole(ctx context.Context, role AWSRole) (AWSCredentials, error)
}

// Errors of an AWSProvider.
var (
	ErrNoAWSIdentity = errors.New("this server has no usable AWS identity")
	ErrRoleDenied    = errors.New("STS responded with AccessDenied")
)

// AWSCredentials sign requests to AWS.
type AWSCredentials struct {
	AccessKeyID     string
	SecretAccessKey string
	SessionToken    string
	Expires         time.Time // zero if they do not expire
}

// AWSRole is a request to assume a role.
type AWSRole struct {
	ARN         string
	ExternalID  string // may be empty
	SessionName string
	Region      string // of the destination; the server's account may not have enabled it
	// Transport applies the engine's SSRF guard and proxy. Requests to STS must use it.
	Transport http.RoundTripper
}
