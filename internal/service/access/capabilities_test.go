package access_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/svix"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

const (
	secretReads   = "revealSecret getAppSecret "
	secretChanges = secretReads + "rotateSecret revokePreviousSecret rotateAppSecret "

	// completeOnly are the operations of webhooks:manage that no single capability names.
	completeOnly = "cancelReplay cancelDeliveries discardDeadLetters createSentinel updateSentinel deleteSentinel pollSentinel callMcp forwardMcp endMcpSubscriptions"
)

// capabilityGrants has the operations that each capability adds to reading. A new operation
// that needs webhooks:manage fails the tests until it is listed here or in completeOnly.
var capabilityGrants = []struct {
	name       operation.Capability
	operations string
}{
	{operation.ViewEndpointSecret, secretReads},
	{operation.ManageEndpointSecret, secretChanges},
	{operation.ManageTransformations, "updateExpressions"},
	{operation.CreateAttempts, "sendExample testWebhook checkWebhook replay replayDelivery replayDeadLetters bulkReplayDeadLetters resendMessage startReplayTask"},
	{operation.ManageEndpoint, secretChanges + "updateExpressions createWebhook updateWebhook deleteWebhook getDestinationSetup checkURL " +
		"createAppEndpoint updateAppEndpoint setAppHeaders deleteAppEndpoint"},
}

func appToken(t *testing.T, s *servicetest.Node, names ...operation.Capability) *access.Principal {
	root := s.Caller(t, servicetest.Keys[0])
	in := svix.AppTokenInput{App: "acme", Capabilities: append(access.Capabilities{operation.ViewBase}, names...)}
	return must(s.Auth.AuthenticateSvix(t.Context(), must(s.Svix.CreateAppToken(t.Context(), root, in)).Token, "req_1"))
}

// allowedByPermissions is the access rule of 1.1.0 for an app token.
func allowedByPermissions(op *operation.Spec, stored ...string) bool {
	return op.Scope == operation.AnyScope && slices.ContainsFunc(op.AnyOf, func(name string) bool { return slices.Contains(stored, name) })
}

func isForbidden(err error) bool {
	return errors.As(err, new(*access.PermissionError)) || surehook.CodeOf(err) == surehook.Forbidden
}

func TestEveryCombinationOfCapabilitiesGrantsWhatItNames(t *testing.T) {
	s := servicetest.New(t)
	newFixture(t, s)
	for set := range 1 << len(capabilityGrants) {
		var names []operation.Capability
		var granted []string
		for i, grant := range capabilityGrants {
			if set&(1<<i) != 0 {
				names = append(names, grant.name)
				granted = append(granted, strings.Fields(grant.operations)...)
			}
		}
		if slices.Contains(names, operation.ManageEndpoint) && slices.Contains(names, operation.CreateAttempts) {
			granted = append(granted, strings.Fields(completeOnly)...)
		}
		c := appToken(t, s, names...)
		for _, op := range operation.All() {
			want := allowedByPermissions(op, "read") || slices.Contains(granted, op.ID)
			if got := s.Admission.Admit(c, op) == nil; got != want {
				t.Errorf("%v: %s is allowed: %t, want %t", names, op.ID, got, want)
			}
			if !want && allowedByPermissions(op, c.Key.Permissions...) {
				t.Errorf("%v: a 1.1.0 node would allow %s, want a refusal", names, op.ID)
			}
		}
	}
}

func TestCredentialsWithoutCapabilitiesKeepTheirRights(t *testing.T) {
	for _, stored := range [][]string{{"read"}, {"read", "webhooks:manage"}, {"read", "flag capability CreateAttempts"}} {
		c := &access.Principal{Key: &storage.APIKey{Tenant: "acme", Permissions: stored}}
		for _, op := range operation.All() {
			if want := allowedByPermissions(op, stored...); c.Allowed(op) != want {
				t.Errorf("%v: %s is allowed: %t, want %t", stored, op.ID, !want, want)
			}
		}
	}
}

func TestEachCapabilityIsEnoughForItsUseCases(t *testing.T) {
	for _, grant := range capabilityGrants {
		t.Run(string(grant.name), func(t *testing.T) {
			s := servicetest.New(t)
			f := newFixture(t, s)
			c := appToken(t, s, grant.name)
			var succeeded []string
			for _, u := range useCases(f) {
				if _, err := invoke(t, s, c, u.method, u.in); err == nil {
					succeeded = append(succeeded, access.AdmittedOperation(c))
				}
			}
			for id := range strings.FieldsSeq(grant.operations) {
				if !slices.Contains(succeeded, id) {
					t.Errorf("%s failed, want success", id)
				}
			}
		})
	}
}

func TestCreateAttemptsNeitherEnablesNorChoosesContent(t *testing.T) {
	s := servicetest.New(t)
	f := newFixture(t, s)
	c := appToken(t, s, operation.CreateAttempts)
	hook := apitypes.ByWebhook{ID: f.hook}
	moved := apitypes.ByWebhook{ID: f.quiet}
	must(s.Endpoints.UpdateWebhook(t.Context(), appToken(t, s, operation.ManageEndpoint), endpoints.UpdateWebhookRequest{ByWebhook: moved, Body: endpoints.WebhookPatch{URL: new(f.url + "/new")}}))
	for _, u := range []useCase{
		{method: "Replay", in: history.ReplayRequest{ByWebhook: hook, Body: history.ReplayInput{Status: "undelivered", Enable: true}}},
		{method: "TestWebhook", in: endpoints.TestWebhookRequest{ByWebhook: moved}},
		{method: "TestWebhook", in: endpoints.TestWebhookRequest{ByWebhook: hook, Body: &endpoints.TestInput{Data: []byte("{}")}}},
		{method: "TestWebhook", in: endpoints.TestWebhookRequest{ByWebhook: hook, Body: &endpoints.TestInput{Headers: map[string]string{"X-Shop": "a"}}}},
	} {
		if _, err := invoke(t, s, c, u.method, u.in); !isForbidden(err) {
			t.Errorf("%s(%+v): got %v, want forbidden", u.method, u.in, err)
		}
	}
	for name, want := range map[string]bool{"order.paid": true, "made.up": false} {
		if _, err := s.Endpoints.TestWebhook(t.Context(), c, endpoints.TestWebhookRequest{ByWebhook: hook, Body: &endpoints.TestInput{Type: name}}); (err == nil) != want {
			t.Errorf("a test of %s: got %v, want success: %t", name, err, want)
		}
	}
}
