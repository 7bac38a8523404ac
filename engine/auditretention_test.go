package engine_test

import (
	"slices"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func (b *bed) prunedAudit() (actions []string) {
	b.t.Helper()
	b.runJobs("audit retention")
	entries, err := b.store.ListAudit(b.t.Context(), "", surehook.Page{Limit: 100})
	if err != nil {
		b.t.Fatal(err)
	}
	for _, entry := range slices.Backward(entries) {
		actions = append(actions, entry.Action)
	}
	return actions
}

func TestAuditRetentionKeepsWhatAnEndpointNeeds(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, nil)
		kept, revoked := b.hook(r)
		deleted, _ := b.hook(r)
		for _, ep := range []*surehook.Endpoint{kept, deleted} {
			if _, _, err := b.RotateSecret(t.Context(), ep.ID, 0, engine.Actor{}); err != nil {
				t.Fatal(err)
			}
		}
		if err := b.DeleteWebhook(t.Context(), deleted.ID, engine.Actor{}); err != nil {
			t.Fatal(err)
		}
		b.leap(11 * day)
		b.restart()
		b.hook(r)
		if got := b.prunedAudit(); len(got) != 6 {
			t.Errorf("by default, the audit log has %v, want all 6 entries", got)
		}

		b.opt.AuditRetain = 10 * day
		b.restart()
		if got, want := b.prunedAudit(), []string{"webhook.rotate_secret", "webhook.create"}; !slices.Equal(got, want) {
			t.Errorf("the audit log has %v, want %v", got, want)
		}
		if had, _, err := engineparts.Of(b.Engine).HadSecret(t.Context(), b.endpoint(kept.ID), revoked); !had {
			t.Errorf("the revoked secret is no longer recognized: %v", err)
		}
	})
}

func TestAuditRetentionDoesNotExposeAnEarlierProfilesSecret(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		ep, _, err := b.CreateWebhook(t.Context(), engine.Webhook{Platform: true, URL: receivertest.New(t, nil).URL, Profile: "pylota"}, engine.Actor{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := b.UpdateWebhook(t.Context(), ep.ID, engine.Patch{Profile: new("standard")}, engine.Actor{}); err != nil {
			t.Fatal(err)
		}
		b.leap(11 * day)
		b.opt.AuditRetain = 10 * day
		b.restart()
		if got, want := b.prunedAudit(), []string{"webhook.update"}; !slices.Equal(got, want) {
			t.Errorf("the audit log has %v, want %v", got, want)
		}
		if _, err := engineparts.Of(b.Engine).RevealSecret(t.Context(), ep.ID, "", ""); surehook.CodeOf(err) != surehook.Forbidden {
			t.Errorf("revealing the secret: %v, want a refusal", err)
		}
	})
}
