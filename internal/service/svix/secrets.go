package svix

import (
	"cmp"
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/profile"
)

// AppSecret is an endpoint's signing secret, or its public key.
type AppSecret struct {
	Key string `json:"key"`
}

// GetAppSecret reads back a secret of the svix profile, and records that in the audit log.
func (s *Service) GetAppSecret(ctx context.Context, c *service.Principal, in EndpointRef) (out AppSecret, err error) {
	ep, err := s.beginEndpointRef(ctx, c, operation.GetAppSecret, &in, in)
	if err == nil {
		out.Key, err = s.e.ReadSecret(ctx, ep.ID, c.Actor())
	}
	return out, err
}

// RotateAppSecretRequest is the input of RotateAppSecret.
type RotateAppSecretRequest struct {
	EndpointRef
	DiscardsResult bool // the client will not see the new secret
	Body           struct {
		Key   service.Optional[string] `json:"key" maxLength:"200"`
		Grace *int                     `json:"gracePeriodSeconds" minimum:"0" maximum:"604800"`
	}
}

// RotateAppSecret replaces a secret by the rules of the endpoint's profile.
func (s *Service) RotateAppSecret(ctx context.Context, c *service.Principal, in RotateAppSecretRequest) (out AppSecret, err error) {
	ep, err := s.beginEndpointRef(ctx, c, operation.RotateAppSecret, &in, in.EndpointRef)
	if err != nil {
		return out, err
	}
	rotate := s.e.RotateSvixSecret
	if ep.Profile != profile.Svix.Name {
		if rotate = s.e.RotateSecretTo; in.DiscardsResult && in.Body.Key.Value == "" {
			return out, surehook.Invalid("key", "is required: a generated secret of the "+ep.Profile+" profile could not be read back")
		}
	}
	p, _ := profile.ByName(ep.Profile)
	seconds := *cmp.Or(in.Body.Grace, new(int(p.OverlapDefault.Seconds())))
	_, out.Key, err = rotate(ctx, ep.ID, in.Body.Key.Value, time.Duration(seconds)*time.Second, c.Actor())
	return out, renameField(err, "secret", "key")
}
