package service_test

import (
	"slices"
	"testing"

	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/operation"
)

func TestANarrowPermissionAllowsOnlyItsOperations(t *testing.T) {
	s := service.NewForTest(t, service.RequestLimits{})
	for name, want := range map[string][]string{
		"portal:create": {"createAppToken", "createPortalLink"},
		"catalog:write": {"changeEventType", "deleteEventType", "describeCatalog", "getEventType", "importEventTypes", "importOpenAPI", "listEventTypes", "listVersionedEventTypes", "putEventType"},
	} {
		c := service.NewPrincipal(t, s, service.KeyInput{Permissions: []string{name}})
		var allowed []string
		for _, op := range operation.All() {
			if c.Allowed(op) {
				allowed = append(allowed, op.ID)
			}
		}
		slices.Sort(allowed)
		if !slices.Equal(allowed, want) {
			t.Errorf("%s allows %v, want %v", name, allowed, want)
		}
	}
}
