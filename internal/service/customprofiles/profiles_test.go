package customprofiles_test

import (
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/customprofiles"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/tenants"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

func TestOnlyThePlatformChoosesOrLeavesACustomProfile(t *testing.T) {
	ctx := t.Context()
	s := servicetest.New(t)
	platform := s.Caller(t, servicetest.Keys[0])
	must(s.Tenants.PutTenant(ctx, platform, tenants.PutTenantRequest{ByID: apitypes.ByID{ID: "acme"}, Body: tenants.TenantInput{PartnerID: new("north")}}))
	must(s.Profiles.PutProfile(ctx, platform, customprofiles.PutProfileRequest{customprofiles.ByProfile{"chosen"}, customprofiles.ProfileUpdate{ProfileInput: customprofiles.ProfileInput{}}}))
	must(s.Profiles.PutProfile(ctx, platform, customprofiles.PutProfileRequest{customprofiles.ByProfile{"usual"}, customprofiles.ProfileUpdate{ProfileInput: customprofiles.ProfileInput{Default: new(true)}}}))
	url := servicetest.FailingReceiver(t)
	create := func(c *access.Principal, profile string) (*endpoints.WebhookCreated, error) {
		in := endpoints.WebhookInput{TenantID: "acme", URL: url, Profile: profile, Secret: "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"}
		return s.Endpoints.CreateWebhook(ctx, c, endpoints.CreateWebhookRequest{Body: in})
	}
	move := func(c *access.Principal, id, profile string) error {
		_, err := s.Endpoints.UpdateWebhook(ctx, c, endpoints.UpdateWebhookRequest{ByWebhook: apitypes.ByWebhook{ID: id}, Body: endpoints.WebhookPatch{Profile: &profile}})
		return err
	}
	for _, key := range servicetest.Keys[:3] {
		c := s.Caller(t, key)
		custom := must(create(c, ""))
		if custom.Profile != "usual" || must(create(c, "usual")).ProfileDefinition == nil {
			t.Errorf("%s: the endpoint has the profile %s, or no definition", key.Name, custom.Profile)
		}
		if err := move(c, custom.ID, "usual"); err != nil {
			t.Errorf("%s cannot repeat an endpoint's profile: %v", key.Name, err)
		}
		if _, err := create(c, "typo"); surehook.CodeOf(err) != surehook.InvalidRequest {
			t.Errorf("%s with an unknown profile: %v", key.Name, err)
		}
		_, chooses := create(c, "chosen")
		for action, err := range map[string]error{
			"create": chooses,
			"enter":  move(c, must(create(c, "standard")).ID, "usual"),
			"switch": move(c, must(create(c, "")).ID, "chosen"),
			"leave":  move(c, custom.ID, "standard"),
		} {
			denied := surehook.CodeOf(err) == surehook.Forbidden
			if denied == c.IsPlatform() || denied != (err != nil) {
				t.Errorf("%s, %s: %v", key.Name, action, err)
			}
		}
	}
}

func must[T any](v T, err error) T { return servicetest.Must(v, err) }
