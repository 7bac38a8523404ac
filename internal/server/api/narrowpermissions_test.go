package api_test

import (
	"crypto/sha256"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// Earlier releases store any name with a colon as a custom permission. During a rolling
// upgrade they do so after the migration, as this test does.
func TestAStoredCustomPermissionWithABuiltInNameGainsNothing(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		const old = "shk_key_from_an_earlier_release"
		hash := sha256.Sum256([]byte(old))
		stored := &storage.APIKey{ID: "key_old", Hash: hash[:], Permissions: []string{"catalog:write", "portal:create", "webhooks:manage"}}
		if err := s.store.CreateKey(t.Context(), stored, nil); err != nil {
			t.Fatal(err)
		}
		link := s.do(old, "POST", "/v1/portal-links", `{"tenant_id":"acme"}`)
		link.refused(403, surehook.Forbidden, "")
		if !strings.Contains(string(link.Raw), "create a new key") {
			t.Errorf("the error does not explain itself: %s", link.Raw)
		}
		s.do(old, "PUT", "/v1/event-types/a", `{}`).refused(403, surehook.Forbidden, "")
		s.do(old, "GET", "/v1/event-types", "").refused(403, surehook.Forbidden, "")

		// The custom permission keeps its meaning, and the built-in one does not acquire it.
		s.admin("PUT", "/v1/event-types/price.changed", `{"requires":"catalog:write"}`)
		const subscribe = `{"platform":true,"target":"pull","event_types":["price.changed"]}`
		if a := s.do(old, "POST", "/v1/webhooks", subscribe); a.Status != 201 {
			t.Errorf("the old key cannot subscribe: %s", a.Raw)
		}
		s.do(s.key("", "catalog:write", "webhooks:manage"), "POST", "/v1/webhooks", subscribe).refused(403, surehook.Forbidden, "")
	})
}
