package access_test

import (
	"slices"
	"testing"

	"github.com/surehook/surehook/internal/service/apikeys"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

func TestANarrowPermissionAllowsOnlyItsOperations(t *testing.T) {
	s := servicetest.New(t)
	for name, want := range map[string][]string{
		"portal:create": {"createAppToken", "createPortalLink"},
		"catalog:write": {"changeEventType", "deleteEventType", "describeCatalog", "getEventType", "importEventTypes", "importOpenAPI", "listEventTypes", "listVersionedEventTypes", "putEventType"},
	} {
		c := s.Caller(t, apikeys.KeyInput{Permissions: []string{name}})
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
