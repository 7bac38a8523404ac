package access

import (
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// Most callers have already narrowed their query to the tenant, so their tests pass without this rule.
func TestKeySeesOnlyTheEventsOfItsScope(t *testing.T) {
	events := map[string]*surehook.Event{
		"platform": {},
		"acme":     {Tenant: "acme"},
		"globex":   {Tenant: "globex", Partner: "reseller"},
	}
	tests := map[string]struct {
		key  storage.APIKey
		sees map[string]bool
	}{
		"platform":         {storage.APIKey{}, map[string]bool{"platform": true, "acme": true, "globex": true}},
		"tenant":           {storage.APIKey{Tenant: "acme"}, map[string]bool{"acme": true}},
		"partner":          {storage.APIKey{Partner: "reseller"}, map[string]bool{"globex": true}},
		"partner's tenant": {storage.APIKey{Tenant: "initech", Partner: "reseller"}, nil},
	}
	for name, test := range tests {
		caller := &Principal{Key: &test.key}
		for scope, event := range events {
			if got := caller.SeesEvent(event, time.Now()); got != test.sees[scope] {
				t.Errorf("a %s key sees the event of %s: got %v, want %v", name, scope, got, test.sees[scope])
			}
		}
	}
}
