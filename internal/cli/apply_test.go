package cli

import (
	"encoding/base64"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func (f *applyFixture) signsWith(uid, secret string) bool {
	f.t.Helper()
	current, err := f.engine.IsCurrentSecret(f.endpoint("", uid), secret)
	f.check(err)
	return current
}

func numberedSecret(n int) string {
	return "whsec_" + base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "%032d", n))
}

func hookFile(uid, settings string) string {
	return fmt.Sprintf("endpoints: [{uid: %s, url: 'http://127.0.0.1:9/in', %s}]", uid, settings)
}

func TestApplyDoesNotUndoARotation(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		f := newApplyFixture(t, dsn)
		ctx := t.Context()
		rotate := func(id string, overlap time.Duration) {
			_, err := f.api.RotateSecret(ctx, id, overlap)
			f.check(err)
		}
		for uid, c := range map[string]struct {
			profile string
			replace func(id string)
		}{
			"at-once": {"standard", func(id string) { rotate(id, 0) }},
			"overlap": {"standard", func(id string) { rotate(id, time.Hour) }},
			"several": {"standard", func(id string) { rotate(id, time.Hour); rotate(id, time.Hour); rotate(id, 0) }},
			"revoked": {"standard", func(id string) { rotate(id, time.Hour); f.check(f.api.RevokePreviousSecret(ctx, id)) }},
			"text":    {"old", func(id string) { rotate(id, 0) }},
			"svix": {"svix", func(id string) {
				_, _, err := f.engine.RotateSvixSecret(ctx, id, "", 0, engine.Actor{})
				f.check(err)
			}},
			"imported": {"standard", func(string) {
				f.run(fmt.Sprintf(`{"uid":"imported","url":"http://127.0.0.1:9/in","secret":%q}`, numberedSecret(9)), "--allow-platform --update", 0)
			}},
			"other-profile": {"standard", func(id string) {
				_, err := f.api.UpdateWebhook(ctx, id, client.WebhookPatch{Profile: new("old")})
				f.check(err)
				rotate(id, 0)
			}},
		} {
			f.secret = numberedSecret(1)
			created, err := f.api.CreateWebhook(ctx, client.WebhookInput{UID: uid, URL: "http://127.0.0.1:9/in", Profile: c.profile, Secret: f.secret})
			f.check(err)
			c.replace(created.ID)
			file := hookFile(uid, "secret_env: SECRET")
			f.apply(file, "--dry-run", kit.ExitBreaking, "old secret: secret was replaced earlier")
			f.apply(file, "--allow-breaking", kit.ExitBreaking, "--allow-old-secrets")
			if f.signsWith(uid, f.secret) {
				t.Errorf("%s: the old secret signs again", uid)
			}
			f.secret = numberedSecret(2)
			f.apply(file, "", 0, "1 updated")
			f.secret = numberedSecret(1)
			f.apply(file, "", kit.ExitBreaking)
			f.apply(file, "--allow-old-secrets", 0, "1 updated")
			f.apply(file, "", 0, "no changes")
		}
	})
}

func TestTheAPIRefusesAnOldSecretAndShowsNoFingerprint(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		f := newApplyFixture(t, dsn)
		list := client.WebhookList{Endpoints: []client.WebhookInput{{UID: "a", URL: "http://127.0.0.1:9/in", Secret: numberedSecret(1)}}}
		planned, err := f.api.ApplyWebhooks(t.Context(), list)
		f.check(err)
		_, err = f.api.RotateSecret(t.Context(), planned[0].ID, 0)
		f.check(err)
		f.check(f.api.RevokePreviousSecret(t.Context(), planned[0].ID))
		if _, err := f.api.ApplyWebhooks(t.Context(), list); err == nil || !strings.Contains(err.Error(), "allow_old_secrets") {
			t.Errorf("got %v", err)
		}
		out, _ := f.command("audit --json", 0, `"details":{"overlap_hours":0}`)
		for entry, err := range f.api.WebhookHistory(t.Context(), planned[0].ID, client.Page{}) {
			f.check(err)
			out += string(entry.Details)
		}
		if strings.Contains(out, "replaced") {
			t.Error(out)
		}
	})
}

func TestApplyDoesNotRestoreASecondarySecret(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		f := newApplyFixture(t, dsn)
		file := hookFile("a", "secondary_signature: {format: github, secret_env: SECRET}")
		f.secret = "HUSH-leaked"
		f.apply(file, "", 0)
		_, err := f.api.UpdateWebhook(t.Context(), f.endpoint("", "a").ID, client.WebhookPatch{SecondarySignature: &client.SecondarySignature{Format: "github", Secret: "other"}})
		f.check(err)
		f.apply(file, "", kit.ExitBreaking, "secondary_signature.secret was replaced")
		f.secret = "HUSH-new"
		f.apply(file, "", 0, "1 updated")
		f.apply(file, "", 0, "no changes")
	})
}

func TestARevocationWithoutARecordNeedsOneConfirmation(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		f := newApplyFixture(t, dsn)
		file := hookFile("a", "secret_env: SECRET")
		f.secret = numberedSecret(1)
		f.apply(file, "", 0)
		ep := f.endpoint("", "a")
		entry := &surehook.AuditEntry{At: ep.CreatedAt, Actor: "system", Action: "webhook.rotate_secret", Target: ep.ID, Details: `{"overlap_hours":0}`}
		_, err := f.engine.Store().UpdateEndpoint(t.Context(), ep.ID, func(*surehook.Endpoint) error { return nil }, entry)
		f.check(err)
		f.apply(file, "", 0, "no changes")
		f.secret = numberedSecret(2)
		f.apply(file, "", kit.ExitBreaking, "no record")
		f.apply(file, "--allow-old-secrets", 0)
		f.secret = numberedSecret(3)
		f.apply(file, "", 0, "1 updated")
	})
}

func TestApplyKeepsAnAutomaticDisabling(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		f := newApplyFixture(t, dsn)
		for _, reason := range []string{surehook.ReasonGone, surehook.ReasonFailing} {
			f.apply(hookFile(reason, ""), "", 0)
			f.disable(f.endpoint("", reason).ID, reason)
			for i, settings := range []string{"", "enabled: false"} {
				moved := strings.Replace(hookFile(reason, settings), "/in", fmt.Sprint("/moved", i), 1)
				f.apply(moved, "", 0, ": url\n", "is disabled ("+reason+")")
				f.apply(moved, "--dry-run", 0, "no changes", "is disabled ("+reason+")")
			}
			f.apply(hookFile(reason, "enabled: true"), "", 0, "the server had disabled endpoint "+reason+" ("+reason+")")
			if !f.endpoint("", reason).Enabled {
				t.Errorf("%s: still disabled", reason)
			}
		}
	})
}

func TestUnlistedTypesAreReported(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		f := newApplyFixture(t, dsn)
		importTypes := func(names []string, want ...string) {
			document := "openapi: 3.1.0\nwebhooks:\n"
			for _, name := range names {
				document += "  " + name + ": {post: {description: x}}\n"
			}
			f.check(os.WriteFile(f.path, []byte(document), 0o600))
			f.command("event-types import "+f.path, 0, want...)
		}
		importTypes([]string{"a.a", "a.b", "a.c", "a.d", "a.e", "a.f", "invoice.sent"})
		f.apply("event_types: [{name: made.here}]\n"+hookFile("a", "event_types: [invoice.sent]"), "", 0)
		importTypes([]string{"invoice.issued"}, "8 event types that the document lacks: invoice.sent (1 subscriber), a.a (0 subscribers)", "and 3 more")
		f.apply("event_types: []", "--dry-run", 0, "9 entries are only on the server", "made.here (0 subscribers); after a rename")
		f.apply("event_types: []", "--prune --yes", 0, "1 removed", "invoice.sent (1 subscriber)", "event-types delete NAME")
	})
}

func TestUnlistedEndpointsAndProfilesAreReported(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		f := newApplyFixture(t, dsn)
		f.apply(hookFile("managed", ""), "", 0)
		byHand, err := f.api.CreateWebhook(t.Context(), client.WebhookInput{UID: "by-hand", URL: "http://127.0.0.1:9/in"})
		f.check(err)
		_, err = f.api.CreateWebhook(t.Context(), client.WebhookInput{UID: "theirs", TenantID: "acme", URL: "http://127.0.0.1:9/in"})
		f.check(err)
		f.apply("endpoints: []", "--dry-run", 0, "2 entries are only on the server", "lacks: managed; remove with --prune --yes", "by-hand ("+byHand.ID+"); --prune removes only")
		f.apply("profiles: []", "", 0, "2 entries are only on the server", "lacks: corrected, old;")
		f.apply("endpoints: []", "--prune --yes --json", 0, `"unlisted_endpoints":[{"uid":"by-hand","id":"`+byHand.ID+`"}]`)
	})
}

func TestApplyWarnsOfALiteralVariable(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		f := newApplyFixture(t, dsn)
		for _, value := range []string{"Bearer ${TOKEN}", "${{ secrets.TOKEN }}", "Bearer $TOKEN"} {
			if stderr := f.apply(hookFile("a", "headers: {Authorization: '"+value+"'}"), "", 0, `file.yaml:1: "Authorization" seems to contain a variable`); strings.Contains(stderr, "TOKEN") {
				t.Errorf("the warning quotes the value: %s", stderr)
			}
		}
		if stderr := f.apply(hookFile("a", "description: costs $5 or US$ 6"), "", 0); stderr != "" {
			t.Error(stderr)
		}
	})
}
