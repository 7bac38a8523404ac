package access_test

import (
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

// Today's callers of BeginTenant admit only the platform, so their tests pass without this rule.
func TestBeginTenantHidesAForeignTenant(t *testing.T) {
	s := servicetest.New(t)
	newFixture(t, s)
	gate := access.NewGate(nil, access.RequestLimits{}, time.Now)
	for i, key := range servicetest.Keys {
		_, err := gate.BeginTenant(s.Caller(t, key), operation.GetWebhook, &apitypes.NoInput{}, "acme")
		got := surehook.ErrorCode(ok)
		if err != nil {
			got = surehook.CodeOf(err)
		}
		if got != read[i] {
			t.Errorf("the %s key got %s, want %s", key.Name, got, read[i])
		}
	}
}
