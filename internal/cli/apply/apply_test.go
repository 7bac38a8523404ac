package apply_test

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
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/clitest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func signsWith(f *clitest.ApplyFixture, uid, secret string) bool {
	f.T.Helper()
	current, err := f.Engine.IsCurrentSecret(f.Endpoint("", uid), secret)
	f.Check(err)
	return current
}

func numberedSecret(n int) string {
	return "whsec_" + base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "%032d", n))
}

func hookFile(uid, settings string) string {
	return fmt.Sprintf("endpoints: [{uid: %s, platform: true, url: 'http://127.0.0.1:9/in', %s}]", uid, settings)
}

func TestApplyDoesNotUndoARotation(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewApplyFixture(t, dsn)
		ctx := t.Context()
		rotate := func(id string, overlap time.Duration) {
			_, err := f.API.RotateSecret(ctx, id, overlap)
			f.Check(err)
		}
		for uid, c := range map[string]struct {
			profile string
			replace func(id string)
		}{
			"at-once": {"standard", func(id string) { rotate(id, 0) }},
			"overlap": {"standard", func(id string) { rotate(id, time.Hour) }},
			"several": {"standard", func(id string) { rotate(id, time.Hour); rotate(id, time.Hour); rotate(id, 0) }},
			"revoked": {"standard", func(id string) { rotate(id, time.Hour); f.Check(f.API.RevokePreviousSecret(ctx, id)) }},
			"text":    {"old", func(id string) { rotate(id, 0) }},
			"svix": {"svix", func(id string) {
				_, _, err := f.Engine.RotateSvixSecret(ctx, id, "", 0, engine.Actor{})
				f.Check(err)
			}},
			"imported": {"standard", func(string) {
				f.Run(fmt.Sprintf(`{"uid":"imported","platform":true,"url":"http://127.0.0.1:9/in","secret":%q}`, numberedSecret(9)), "--update", 0)
			}},
			"other-profile": {"standard", func(id string) {
				_, err := f.API.UpdateWebhook(ctx, id, client.WebhookPatch{Profile: new("old")})
				f.Check(err)
				rotate(id, 0)
			}},
		} {
			f.Secret = numberedSecret(1)
			created, err := f.API.CreateWebhook(ctx, client.WebhookInput{Platform: true, UID: uid, URL: "http://127.0.0.1:9/in", Profile: c.profile, Secret: f.Secret})
			f.Check(err)
			c.replace(created.ID)
			file := hookFile(uid, "secret_env: SECRET")
			f.Apply(file, "--dry-run", kit.ExitBreaking, "old secret: secret was replaced earlier")
			f.Apply(file, "--allow-breaking", kit.ExitBreaking, "--allow-old-secrets")
			if signsWith(f, uid, f.Secret) {
				t.Errorf("%s: the old secret signs again", uid)
			}
			f.Secret = numberedSecret(2)
			f.Apply(file, "", 0, "1 updated")
			f.Secret = numberedSecret(1)
			f.Apply(file, "", kit.ExitBreaking)
			f.Apply(file, "--allow-old-secrets", 0, "1 updated")
			f.Apply(file, "", 0, "no changes")
		}
	})
}

func TestTheAPIRefusesAnOldSecretAndShowsNoFingerprint(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewApplyFixture(t, dsn)
		list := client.WebhookList{Endpoints: []client.AppliedWebhook{{Platform: true, UID: "a", URL: "http://127.0.0.1:9/in", Secret: numberedSecret(1)}}}
		planned, err := f.API.ApplyWebhooks(t.Context(), list)
		f.Check(err)
		_, err = f.API.RotateSecret(t.Context(), planned[0].ID, 0)
		f.Check(err)
		f.Check(f.API.RevokePreviousSecret(t.Context(), planned[0].ID))
		if _, err := f.API.ApplyWebhooks(t.Context(), list); err == nil || !strings.Contains(err.Error(), "allow_old_secrets") {
			t.Errorf("got %v", err)
		}
		out, _ := f.Command("audit --json", 0, `"details":{"overlap_hours":0}`)
		for entry, err := range f.API.WebhookHistory(t.Context(), planned[0].ID, client.Page{}) {
			f.Check(err)
			out += string(entry.Details)
		}
		if strings.Contains(out, "replaced") {
			t.Error(out)
		}
	})
}

func TestApplyDoesNotRestoreASecondarySecret(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewApplyFixture(t, dsn)
		file := hookFile("a", "secondary_signature: {format: github, secret_env: SECRET}")
		f.Secret = "HUSH-leaked"
		f.Apply(file, "", 0)
		_, err := f.API.UpdateWebhook(t.Context(), f.Endpoint("", "a").ID, client.WebhookPatch{SecondarySignature: &client.SecondarySignature{Format: "github", Secret: "other"}})
		f.Check(err)
		f.Apply(file, "", kit.ExitBreaking, "secondary_signature.secret was replaced")
		f.Secret = "HUSH-new"
		f.Apply(file, "", 0, "1 updated")
		f.Apply(file, "", 0, "no changes")
	})
}

func TestARevocationWithoutARecordNeedsOneConfirmation(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewApplyFixture(t, dsn)
		file := hookFile("a", "secret_env: SECRET")
		f.Secret = numberedSecret(1)
		f.Apply(file, "", 0)
		ep := f.Endpoint("", "a")
		entry := &surehook.AuditEntry{At: ep.CreatedAt, Actor: "system", Action: "webhook.rotate_secret", Target: ep.ID, Details: `{"overlap_hours":0}`}
		_, err := engineparts.Of(f.Engine).Store.UpdateEndpoint(t.Context(), storage.EndpointChange{ID: ep.ID, Change: func(*surehook.Endpoint) error { return nil }, Audit: entry})
		f.Check(err)
		f.Apply(file, "", 0, "no changes")
		f.Secret = numberedSecret(2)
		f.Apply(file, "", kit.ExitBreaking, "no record")
		f.Apply(file, "--allow-old-secrets", 0)
		f.Secret = numberedSecret(3)
		f.Apply(file, "", 0, "1 updated")
	})
}

func TestApplyKeepsAnAutomaticDisabling(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewApplyFixture(t, dsn)
		for _, reason := range []string{surehook.ReasonGone, surehook.ReasonFailing} {
			f.Apply(hookFile(reason, ""), "", 0)
			f.Disable(f.Endpoint("", reason).ID, reason)
			for i, settings := range []string{"", "enabled: false"} {
				moved := strings.Replace(hookFile(reason, settings), "/in", fmt.Sprint("/moved", i), 1)
				f.Apply(moved, "", 0, ": url\n", "is disabled ("+reason+")")
				f.Apply(moved, "--dry-run", 0, "no changes", "is disabled ("+reason+")")
			}
			f.Apply(hookFile(reason, "enabled: true"), "", 0, "the server had disabled endpoint "+reason+" ("+reason+")")
			if !f.Endpoint("", reason).Enabled {
				t.Errorf("%s: still disabled", reason)
			}
		}
	})
}

func TestUnlistedTypesAreReported(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewApplyFixture(t, dsn)
		importTypes := func(names []string, want ...string) {
			document := "openapi: 3.1.0\nwebhooks:\n"
			for _, name := range names {
				document += "  " + name + ": {post: {description: x}}\n"
			}
			f.Check(os.WriteFile(f.Path, []byte(document), 0o600))
			f.Command("event-types import "+f.Path, 0, want...)
		}
		importTypes([]string{"a.a", "a.b", "a.c", "a.d", "a.e", "a.f", "invoice.sent"})
		f.Apply("event_types: [{name: made.here}]\n"+hookFile("a", "event_types: [invoice.sent]"), "", 0)
		importTypes([]string{"invoice.issued"}, "8 event types that the document lacks: invoice.sent (1 subscriber), a.a (0 subscribers)", "and 3 more")
		f.Apply("event_types: []", "--dry-run", 0, "9 entries are only on the server", "made.here (0 subscribers); after a rename")
		f.Apply("event_types: []", "--prune --yes", 0, "1 removed", "invoice.sent (1 subscriber)", "event-types delete NAME")
	})
}

func TestUnlistedEndpointsAndProfilesAreReported(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewApplyFixture(t, dsn)
		f.Apply(hookFile("managed", ""), "", 0)
		byHand, err := f.API.CreateWebhook(t.Context(), client.WebhookInput{Platform: true, UID: "by-hand", URL: "http://127.0.0.1:9/in"})
		f.Check(err)
		_, err = f.API.CreateWebhook(t.Context(), client.WebhookInput{UID: "theirs", TenantID: "acme", URL: "http://127.0.0.1:9/in"})
		f.Check(err)
		f.Apply("endpoints: []", "--dry-run", 0, "2 entries are only on the server", "lacks: managed; remove with --prune --yes", "by-hand ("+byHand.ID+"); --prune removes only")
		f.Apply("profiles: []", "", 0, "2 entries are only on the server", "lacks: corrected, old;")
		f.Apply("endpoints: []", "--prune --yes --json", 0, `"unlisted_endpoints":[{"uid":"by-hand","id":"`+byHand.ID+`"}]`)
	})
}

func TestApplyWarnsOfALiteralVariable(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewApplyFixture(t, dsn)
		for _, value := range []string{"Bearer ${TOKEN}", "${{ secrets.TOKEN }}", "Bearer $TOKEN"} {
			if stderr := f.Apply(hookFile("a", "headers: {Authorization: '"+value+"'}"), "", 0, `file.yaml:1: "Authorization" seems to contain a variable`); strings.Contains(stderr, "TOKEN") {
				t.Errorf("the warning quotes the value: %s", stderr)
			}
		}
		if stderr := f.Apply(hookFile("a", "description: costs $5 or US$ 6"), "", 0); stderr != "" {
			t.Error(stderr)
		}
	})
}
