// Package awsprovider gives an engine the server's AWS identity, so that destinations can
// use IAM roles. It is separate from package engine because it links the AWS SDK's clients.
//
//	e, err := engine.New(engine.Options{Store: store, MasterKeys: keys, AWS: awsprovider.New()})
package awsprovider

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/arn"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/logging"

	"github.com/surehook/surehook"
)

const (
	sessionDuration = time.Hour       // the most that STS allows when one role assumes another
	expiryWindow    = 2 * time.Minute // so that credentials do not expire during an attempt
	defaultRegion   = "us-east-1"
	globalRegion    = "aws-global" // its credentials may be invalid in opt-in regions
)

var errInvalidResponse = errors.New("STS sent no valid response")

// Provider implements surehook.AWSProvider. It is safe for concurrent use.
type Provider struct {
	config func() (aws.Config, error)
}

// New returns a provider that uses the SDK's default credential chain: environment
// variables, shared files, a web identity, or the role of the container or instance.
// It reads none of them before a destination needs credentials.
func New() *Provider {
	return &Provider{config: sync.OnceValues(func() (aws.Config, error) {
		return config.LoadDefaultConfig(context.Background(), config.WithDefaultRegion(defaultRegion), config.WithLogger(logging.Nop{}),
			config.WithCredentialsCacheOptions(func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = expiryWindow }))
	})}
}

// FromConfig returns a provider that uses the credentials and the endpoint of cfg.
func FromConfig(cfg aws.Config) *Provider {
	return &Provider{config: func() (aws.Config, error) { return cfg, nil }}
}

// identity returns the configuration together with its current credentials.
func (p *Provider) identity(ctx context.Context) (aws.Config, aws.Credentials, error) {
	cfg, err := p.config()
	if err != nil {
		return cfg, aws.Credentials{}, fmt.Errorf("%w: %w", surehook.ErrNoAWSIdentity, err)
	}
	if cfg.Credentials == nil {
		return cfg, aws.Credentials{}, surehook.ErrNoAWSIdentity
	}
	own, err := cfg.Credentials.Retrieve(ctx)
	if err != nil {
		return cfg, own, fmt.Errorf("%w: %w", surehook.ErrNoAWSIdentity, err)
	}
	return cfg, own, nil
}

// Credentials returns the server's own credentials.
func (p *Provider) Credentials(ctx context.Context) (surehook.AWSCredentials, error) {
	_, own, err := p.identity(ctx)
	return convert(own), err
}

// Principal returns the ARN of the server's AWS account.
func (p *Provider) Principal(ctx context.Context) (string, error) {
	cfg, _, err := p.identity(ctx)
	if err != nil {
		return "", err
	}
	caller, err := sts.NewFromConfig(cfg).GetCallerIdentity(ctx, &sts.GetCallerIdentityInput{})
	if err != nil {
		return "", fmt.Errorf("%w: %w", surehook.ErrNoAWSIdentity, err)
	}
	own, err := arn.Parse(aws.ToString(caller.Arn))
	if err != nil {
		return "", fmt.Errorf("%w: %w", surehook.ErrNoAWSIdentity, err)
	}
	return arn.ARN{Partition: own.Partition, Service: "iam", AccountID: own.AccountID, Resource: "root"}.String(), nil
}

// AssumeRole makes one request to STS in the server's region, through role.Transport.
func (p *Provider) AssumeRole(ctx context.Context, role surehook.AWSRole) (surehook.AWSCredentials, error) {
	cfg, own, err := p.identity(ctx)
	if err != nil {
		return surehook.AWSCredentials{}, err
	}
	client := sts.NewFromConfig(cfg, func(o *sts.Options) {
		o.Region = stsRegion(cfg.Region, role)
		o.Credentials = credentials.StaticCredentialsProvider{Value: own}
		o.HTTPClient = &http.Client{Transport: role.Transport}
		o.Retryer = aws.NopRetryer{}
		o.RetryMaxAttempts = 1 // AWS_MAX_ATTEMPTS would override the retryer's limit
	})
	provider := stscreds.NewAssumeRoleProvider(client, role.ARN, func(o *stscreds.AssumeRoleOptions) {
		o.RoleSessionName = role.SessionName
		o.Duration = sessionDuration
		if role.ExternalID != "" {
			o.ExternalID = &role.ExternalID
		}
	})
	assumed, err := provider.Retrieve(ctx)
	if err != nil {
		return surehook.AWSCredentials{}, describe(err)
	}
	if !assumed.HasKeys() {
		return surehook.AWSCredentials{}, errInvalidResponse
	}
	return convert(assumed), nil
}

// stsRegion returns the server's own region. STS in an opt-in region refuses an account that
// has not enabled it, while credentials from any regional endpoint are valid in every region.
func stsRegion(own string, role surehook.AWSRole) string {
	switch own {
	case "", globalRegion, defaultRegion:
		if strings.HasPrefix(role.ARN, "arn:aws:") {
			return defaultRegion
		}
		return role.Region // the default region is not in the role's partition
	}
	return own
}

// denial is surehook.ErrRoleDenied with STS's message, which the engine writes to its log.
type denial struct{ reason string }

func (d *denial) Error() string  { return surehook.ErrRoleDenied.Error() }
func (d *denial) Unwrap() error  { return surehook.ErrRoleDenied }
func (d *denial) Reason() string { return d.reason }

// describe keeps STS's own message out of the error's text, because it names the server's identity.
func describe(err error) error {
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return failed.Err
	}
	response, ok := errors.AsType[smithy.APIError](err)
	if !ok {
		return errInvalidResponse
	}
	switch response.ErrorCode() {
	case "AccessDenied", "AccessDeniedException":
		return &denial{reason: fmt.Sprintf("%.1000s", response.ErrorMessage())}
	case "InvalidClientTokenId", "SignatureDoesNotMatch", "ExpiredToken":
		return fmt.Errorf("%w: STS responded with %s", surehook.ErrNoAWSIdentity, response.ErrorCode())
	}
	return fmt.Errorf("STS responded with %.80s", response.ErrorCode())
}

func convert(c aws.Credentials) surehook.AWSCredentials {
	converted := surehook.AWSCredentials{AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey, SessionToken: c.SessionToken}
	if c.CanExpire {
		converted.Expires = c.Expires
	}
	return converted
}
