package tenants_test

import (
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/tenants"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

func TestALoginRuleKeepsItsTenantOrPartnerFromBeingDeleted(t *testing.T) {
	ctx := t.Context()
	s := servicetest.Start(t, service.Options{Rules: []*storage.APIKey{{}, {Tenant: "acme"}, {Partner: "north"}}})
	admin := s.Caller(t, servicetest.Keys[0])
	acme, north, other := apitypes.ByID{ID: "acme"}, apitypes.ByID{ID: "north"}, apitypes.ByID{ID: "other"}
	servicetest.Must(s.Tenants.OffboardTenant(ctx, admin, acme))
	servicetest.Must(s.Tenants.OffboardTenant(ctx, admin, other))
	servicetest.Must(s.Tenants.PutPartner(ctx, admin, tenants.PutPartnerRequest{ByID: north}))
	for what, err := range map[string]error{
		"the tenant":      s.Tenants.DeleteTenant(ctx, admin, acme),
		"the application": s.Svix.DeleteApplication(ctx, admin, acme),
		"the partner":     s.Tenants.DeletePartner(ctx, admin, north),
	} {
		if surehook.CodeOf(err) != surehook.Conflict || !strings.Contains(err.Error(), "--oidc-rules") {
			t.Errorf("deleting %s: %v, want a conflict that names --oidc-rules", what, err)
		}
	}
	if err := s.Tenants.DeleteTenant(ctx, admin, other); err != nil {
		t.Errorf("deleting a tenant that no rule names: %v", err)
	}
}
