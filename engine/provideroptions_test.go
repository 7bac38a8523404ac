package engine_test

import (
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestProviderOptionsWaitForNodesThatWouldIgnoreThem(t *testing.T) {
	testkit.NeedsPostgres(t)
	dsn := enginetest.Database(t) // first, so that it outlives the engine
	s := scriptedBed{prepare(t)}
	s.dsn = dsn
	s.sql(`INSERT INTO surehook.nodes (epoch, name, delivers, started_at, expires_at, place, format)
		SELECT nextval('surehook.epochs'), 'old', false, ms, ms + 300000, '', 1 FROM surehook.clock() ms`)
	s.open()
	ep := s.create(engine.Webhook{Filter: "true"})
	patches := map[string]engine.Patch{
		"oauth2.resource": {OAuth2: &surehook.OAuth2{TokenURL: ep.URL, ClientID: "c", ClientSecret: "s", Resource: "urn:api"}},
		"tls.max_version": {TLS: &surehook.ClientTLS{MaxVersion: "1.2"}},
	}
	for name, p := range patches {
		_, err := s.UpdateWebhook(t.Context(), ep.ID, p, engine.Actor{})
		if surehook.CodeOf(err) != surehook.Conflict || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
	s.sql(`DELETE FROM surehook.nodes WHERE name = 'old'`)
	for _, p := range patches {
		_, err := s.UpdateWebhook(t.Context(), ep.ID, p, engine.Actor{})
		s.ok(err)
	}
}
