package access_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/signin"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

func TestDisabledFeaturesFailClosed(t *testing.T) {
	s := servicetest.New(t)
	operator := s.Caller(t, servicetest.Keys[0])
	session := s.PortalLink(t, signin.PortalLinkInput{TenantID: "acme", Permissions: []string{"read", "webhooks:manage"}, DisabledFeatures: []access.Feature{access.FeatureTransforms}})
	// Earlier releases grant the stored names as they are.
	if slices.ContainsFunc(session.Permissions, access.ValidPermission) {
		t.Errorf("an earlier release would grant one of %v", session.Permissions)
	}
	session.Permissions = append(session.Permissions, access.DisabledPrefix+"later")
	if _, err := s.Auth.AuthenticateSession(t.Context(), session); surehook.CodeOf(err) != surehook.Unauthorized {
		t.Errorf("a feature of a later release: %v", err)
	}
	_, err := s.SignIn.CreatePortalLink(t.Context(), operator, signin.PortalLinkInput{TenantID: "acme", DisabledFeatures: []access.Feature{"transform"}})
	for _, f := range access.Feature("").Schema(nil).Enum {
		if surehook.CodeOf(err) != surehook.InvalidRequest || !strings.Contains(err.Error(), f.(string)) {
			t.Errorf("the error for an unknown feature does not list %s: %v", f, err)
		}
	}
}
