package auth

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	sigv4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/wire/destination"
)

// maxAWSLifetime bounds how long credentials are cached, and so how often a role is checked.
const maxAWSLifetime = 50 * time.Minute

// ExternalID derives the external ID that all roles of an endpoint's owner must require.
// It depends only on the key and the owner, so it is known before an endpoint exists.
func ExternalID(key []byte, e *surehook.Endpoint) string {
	mac := hmac.New(sha256.New, key)
	mac.Write(fmt.Appendf(nil, "aws external id\x00%s\x00%s", e.Scope(), cmp.Or(e.Tenant, e.Partner)))
	return "surehook-" + hex.EncodeToString(mac.Sum(nil)[:16])
}

// UseDestination makes the sender sign requests for the destination of e. It must be
// called before the first request.
func (s *Sender) UseDestination(provider *AWS, e *surehook.Endpoint) {
	d := s.credentials.Destination
	if d.Auth == surehook.AuthKeys {
		s.awsKeys = awsToken(surehook.AWSCredentials{AccessKeyID: d.AccessKeyID, SecretAccessKey: d.SecretAccessKey}, 0)
		return
	}
	s.fetchAWSKeys = func(ctx context.Context) (*token, error) {
		keys, err := provider.credentials(ctx, e)
		if err != nil {
			return nil, err
		}
		lifetime := maxAWSLifetime
		if !keys.Expires.IsZero() {
			lifetime = min(lifetime, keys.Expires.Sub(provider.now()))
		}
		return awsToken(keys, lifetime), nil
	}
}

// awsKeys has its own signer, because a signer caches derived keys by access key ID alone.
type awsKeys struct {
	credentials aws.Credentials
	signer      *sigv4.Signer
}

func awsToken(c surehook.AWSCredentials, lifetime time.Duration) *token {
	keys := &awsKeys{
		credentials: aws.Credentials{AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey, SessionToken: c.SessionToken},
		// Paths are either "/" or escaped already, and S3 does not escape them twice.
		signer: sigv4.NewSigner(func(o *sigv4.SignerOptions) { o.DisableURIPathEscaping = true }),
	}
	return &token{aws: keys, lifetime: lifetime, redactor: credential.NewRedactor("", nil, c.AccessKeyID, c.SecretAccessKey, c.SessionToken)}
}

func (s *Sender) currentAWSKeys(ctx context.Context) (*token, error) {
	switch {
	case s.awsKeys != nil:
		return s.awsKeys, nil
	case s.Test: // a test checks the role as it is now
		return s.fetchAWSKeys(ctx)
	}
	return s.tokens.get(ctx, s.fetchAWSKeys)
}

// doSigned sends a request with a SigV4 signature. Getting credentials counts against the
// request's timeout.
func (s *Sender) doSigned(ctx context.Context, req *egress.Request, signedAt time.Time) egress.Result {
	ctx, cancel := context.WithTimeout(ctx, req.Timeout)
	defer cancel()
	t, err := s.currentAWSKeys(ctx)
	if errors.Is(err, errTokenTimeout) {
		err = errors.New("timed out waiting for STS")
	}
	if err == nil {
		err = t.aws.sign(ctx, s.credentials.Destination, req, signedAt)
	}
	if err != nil {
		canceled := errors.Is(ctx.Err(), context.Canceled)
		return egress.Result{Code: surehook.CredentialsFailed, Err: "cannot get AWS credentials: " + err.Error(), Cancelled: canceled, Suspect: suspectOf(err)}
	}
	res := s.client.Do(ctx, req)
	if res.Code == surehook.OK {
		t.accepted.Store(true)
	}
	if s.tokens != nil && destination.CredentialsRefused(&res) {
		s.tokens.reject(t)
	}
	redact(&res, t.redactor)
	return res
}

// sign replaces the request's headers with the signed ones.
func (k *awsKeys) sign(ctx context.Context, d *surehook.Destination, req *egress.Request, at time.Time) error {
	signed, err := http.NewRequestWithContext(ctx, cmp.Or(req.Method, http.MethodPost), req.Target.URL(), nil)
	if err != nil {
		return errors.New("the URL cannot be signed")
	}
	for _, f := range req.Header {
		signed.Header.Add(f.Name, f.Value)
	}
	sum := sha256.Sum256(req.Body)
	payloadHash := hex.EncodeToString(sum[:])
	if d.Type == surehook.DestinationS3 {
		signed.Header.Set("X-Amz-Content-Sha256", payloadHash)
	}
	if err := k.signer.SignHTTP(ctx, k.credentials, signed, payloadHash, destination.SigningName(d.Type), d.Region, at); err != nil {
		return fmt.Errorf("signing: %w", err)
	}
	req.Header = fieldsOf(signed.Header)
	return nil
}

func fieldsOf(header http.Header) []egress.Field {
	fields := make([]egress.Field, 0, len(header))
	for _, name := range slices.Sorted(maps.Keys(header)) {
		fields = append(fields, egress.Field{Name: name, Value: strings.Join(header[name], ",")})
	}
	return fields
}
