package eventtypes_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apikeys"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/eventtypes"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

// newCatalog returns a service with one type of each visibility, and its admin.
func newCatalog(t *testing.T) (*servicetest.Node, *access.Principal) {
	s := servicetest.New(t)
	admin := s.Caller(t, servicetest.Keys[0])
	for name, in := range map[string]eventtypes.EventTypeInput{
		"order.paid":   {},
		"mail.arrived": {Requires: new("mail:read")},
		"beta.started": {EventTypeLabels: eventtypes.EventTypeLabels{FeatureFlags: []string{"beta"}}},
		"old.begun":    {EventTypeLabels: eventtypes.EventTypeLabels{Deprecated: new(true)}},
		"old.stopped":  {EventTypeLabels: eventtypes.EventTypeLabels{Archived: new(true)}},
	} {
		must(s.EventTypes.PutEventType(t.Context(), admin, eventtypes.PutEventTypeRequest{ByName: apitypes.ByName{Name: name}, Body: in}))
	}
	return s, admin
}

func TestSubscriptionWarningsRevealNoHiddenType(t *testing.T) {
	s, admin := newCatalog(t)
	tenant := s.Caller(t, apikeys.KeyInput{TenantID: "acme", Permissions: servicetest.AllButAdmin})
	blind := s.Caller(t, apikeys.KeyInput{Permissions: []string{"webhooks:manage"}})
	const silent, noSuggestion = "", "Check the spelling."
	for _, test := range []struct {
		caller          *access.Principal
		pattern, ending string
	}{
		{tenant, "order.paid", silent},
		{tenant, "order.*", silent},
		{tenant, "*", silent},
		{tenant, "webhook.disabled", silent},
		{tenant, "order.payed", "Did you mean order.paid?"},
		{tenant, "orders.*", "Did you mean order.*?"},
		{tenant, "invoice.sent", noSuggestion},
		{tenant, "beta.started", noSuggestion},
		{tenant, "beta.startd", noSuggestion},
		{tenant, "old.stopped", noSuggestion},
		{tenant, "mail.arived", noSuggestion},
		{tenant, "old.begun", "old.begun is deprecated."},
		{tenant, "old.*", silent},
		{admin, "old.stopped", "old.stopped is archived."},
		{admin, "beta.started", silent},
		{admin, "beta.startd", "Did you mean beta.started?"},
		{admin, "mail.arived", "Did you mean mail.arrived?"},
		{blind, "order.payed", silent},
	} {
		got := strings.Join(s.EventTypes.SubscriptionWarnings(t.Context(), test.caller, []string{test.pattern}), "\n")
		if !strings.HasSuffix(got, test.ending) || test.ending == silent && got != "" {
			t.Errorf("%s as tenant %q: got %q, want the ending %q", test.pattern, test.caller.Tenant(), got, test.ending)
		}
	}
}

func TestPermissionWarningsAcceptRequiredPermissions(t *testing.T) {
	s, admin := newCatalog(t)
	warnings := func(names ...string) []string {
		return must(s.Keys.CreateKey(t.Context(), admin, apikeys.CreateKeyRequest{Body: apikeys.KeyInput{Platform: true, Permissions: names}})).Warnings
	}
	if got := warnings("read", "mail:read", "portal:create"); got != nil {
		t.Errorf("valid permissions: %q", got)
	}
	for name, ending := range map[string]string{
		"mail:reed":     "Did you mean mail:read?",
		"portal:creat":  "Did you mean portal:create?",
		"billing:audit": "no event type requires it.",
	} {
		if got := warnings(name); len(got) != 1 || !strings.HasSuffix(got[0], ending) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestExampleWarningsCoverNamedExamples(t *testing.T) {
	s, admin := newCatalog(t)
	in := eventtypes.EventTypeInput{Schema: json.RawMessage(`{"properties":{"n":{"type":"integer"}}}`), Example: json.RawMessage(`{"n":1}`)}
	in.Examples = map[string]json.RawMessage{"good": json.RawMessage(`{}`), "bad": json.RawMessage(`{"n":"1"}`)}
	saved := must(s.EventTypes.PutEventType(t.Context(), admin, eventtypes.PutEventTypeRequest{ByName: apitypes.ByName{Name: "a.b"}, Body: in}))
	want := []string{`The example "bad" of a.b is invalid: data.n does not match the event type's schema (type).`}
	if !slices.Equal(saved.Warnings, want) {
		t.Errorf("got %q", saved.Warnings)
	}
}

func must[T any](v T, err error) T { return servicetest.Must(v, err) }
