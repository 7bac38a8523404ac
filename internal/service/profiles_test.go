package service

import (
	"testing"

	"github.com/surehook/surehook"
)

func TestOnlyThePlatformChoosesOrLeavesACustomProfile(t *testing.T) {
	ctx := t.Context()
	s := newService(t, RequestLimits{})
	platform := newPrincipal(t, s, principals[0])
	must(s.PutTenant(ctx, platform, PutTenantRequest{ByID{ID: "acme"}, TenantInput{PartnerID: "north"}}))
	must(s.PutProfile(ctx, platform, PutProfileRequest{ByProfile{"chosen"}, ProfileInput{}}))
	must(s.PutProfile(ctx, platform, PutProfileRequest{ByProfile{"usual"}, ProfileInput{Default: new(true)}}))
	url := failingReceiver(t)
	create := func(c *Principal, profile string) (*WebhookCreated, error) {
		in := WebhookInput{TenantID: "acme", URL: url, Profile: profile, Secret: "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"}
		return s.CreateWebhook(ctx, c, CreateWebhookRequest{Body: in})
	}
	move := func(c *Principal, id, profile string) error {
		_, err := s.UpdateWebhook(ctx, c, UpdateWebhookRequest{ByWebhook{id}, WebhookPatch{Profile: &profile}})
		return err
	}
	for _, key := range principals[:3] {
		c := newPrincipal(t, s, key)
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
