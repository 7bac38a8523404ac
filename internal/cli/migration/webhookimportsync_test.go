package migration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/cli/migration"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/testkit/clitest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func hushSecret(n int) string { return fmt.Sprintf("whsec_HUSH%028d", n) }

func TestImportDoesNotUndoARotation(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewImportFixture(t, dsn)
		const file = "uid,tenant_id,url,secret\n1,acme,https://example.com/,HUSH1"
		f.Run(file, "--profile old", 0)
		before := f.Endpoint("acme", "1")
		plan, err := engineparts.Of(f.Engine).NewImporter().PlanUpdate(t.Context(), before, engine.Patch{}, engineparts.ImportedRow{Secret: "HUSH1"}, engine.Actor{})
		f.Check(err)
		f.Check(f.Engine.SetSecret(t.Context(), before.ID, "HUSH2", engine.Actor{}))
		if err := plan.Update.Change(f.Endpoint("acme", "1")); surehook.CodeOf(err) != surehook.Conflict {
			t.Errorf("want a conflict for a plan from before the rotation, got %v", err)
		}
		for _, flags := range []string{"--update --dry-run", "--update --profile corrected", "--sync --json"} {
			f.Run(file, flags, 1, "secret was replaced earlier", "--allow-old-secrets")
		}
		f.Run("uid,tenant_id,secret\n1,acme,HUSH2", "--update --profile corrected", 0, "line 2: changed profile\n")
		f.Run(file, "--update --allow-old-secrets", 0, "changed secret\n", "warning: secret was replaced earlier")

		const secondary = `{"uid":2,"tenant_id":"acme","url":"https://example.com/","secondary_signature":{"format":"github","secret":"HUSH%d"}}`
		f.Run(fmt.Sprintf(secondary, 1), "", 0)
		f.Run(fmt.Sprintf(secondary, 2), "--update", 0)
		f.Run(fmt.Sprintf(secondary, 1), "--update", 1, "secondary_signature.secret was replaced earlier")
	})
}

func TestImportReportsAnAutomaticDisabling(t *testing.T) {
	f := clitest.NewApplyFixture(t, "")
	f.Run("uid,tenant_id,url\n1,acme,https://example.com/", "", 0)
	f.Disable(f.Endpoint("acme", "1").ID, surehook.ReasonGone)
	f.Run("uid,tenant_id,url,enabled\n1,acme,https://example.org/,", "--sync", 0, "endpoint 1 is disabled (gone)", "1 row is disabled: line 2")
	f.Run("uid,tenant_id,enabled\n1,acme,t", "--update", 0, "the server had disabled endpoint 1 (gone)")
}

func TestImportKeepsOrResetsEmptyCells(t *testing.T) {
	f := clitest.NewImportFixture(t, "")
	f.Run("uid,tenant_id,url\n1,acme,https://example.com/", "", 0)
	plain := f.Endpoint("acme", "1")
	credentials := []string{"headers", "transform", "request_transform", "oauth2", "basic_auth", "secondary_signature"}
	for column, value := range map[string]string{
		"description": "text", "subjects": "a", "identity_ids": "a", "envelope": "thin", "limits": `{"attempts":3}`, "ordering": "sequence",
		"filter": "true", "success_statuses": "404", "method": "PUT", "batch": `{"max_events":5}`, "metadata": `{"a":"b"}`, "tls": `{"max_version":"1.2"}`,
		"headers": `{"Authorization":"HUSH"}`, "transform": `{"a":"HUSH"}`, "request_transform": `{"query":{"a":"HUSH"}}`,
		"oauth2":              `{"token_url":"https://example.com/t","client_id":"a","client_secret":"HUSH"}`,
		"basic_auth":          `{"username":"a","password":"HUSH"}`,
		"secondary_signature": `{"format":"github","secret":"HUSH"}`,
	} {
		row := "uid;tenant_id;secret;url;" + column + "\n1;acme;;https://example.com/;"
		f.Run(row+value, "--update", 0, "changed "+column)
		f.Run(row, "--update", 0, "kept the stored", column, "1 unchanged")
		f.Run("uid,tenant_id\n1,acme", "--sync", 0, "1 unchanged")
		if slices.Contains(credentials, column) {
			moved := strings.Replace(row, ".com", ".org", 1)
			const onlyURL = "uid,tenant_id,url\n1,acme,https://example.org/"
			notice := "the stored " + column + " would follow the URL"
			f.Run(moved, "--update", 1, notice)
			f.Run(onlyURL, "--sync", 1, notice)
			f.Run(onlyURL, "--sync --dry-run --allow-moved-credentials", 0, notice)
			f.Run(onlyURL, "--update --dry-run", 1, notice)
			f.Run(moved, "--sync --dry-run", 0, "would change url, "+column)
			f.Run(moved+value, "--sync --dry-run", 0, "would change url\n")
		}
		f.Run(row, "--sync", 0, "changed "+column, "kept the stored secret (")
		if differing := endpointsettings.Changed(plain, f.Endpoint("acme", "1")); len(differing) > 0 {
			t.Fatalf("want the defaults after an empty %s, but %v differ", column, differing)
		}
	}
}

func TestImportTreatsASentSecretAsACredential(t *testing.T) {
	f := clitest.NewImportFixture(t, "")
	_, err := f.Engine.PutProfile(t.Context(), "token", surehook.ProfileDefinition{Headers: map[string]string{"X-Token": "{secret}"}}, nil, engine.Actor{})
	f.Check(err)
	f.Run("uid,tenant_id,url,secret\n1,acme,https://example.com/,HUSH", "--profile token", 0)
	f.Run("uid,tenant_id,url,secret\n1,acme,https://example.org/,", "--sync", 1, "the stored secret would follow")
	f.Run("uid,tenant_id,url,secret\n1,acme,https://example.com/new,", "--sync", 0, "changed url\n")
}

func TestImportReportsDoubtfulEventTypes(t *testing.T) {
	f := clitest.NewApplyFixture(t, "")
	f.Command("event-types put order.paid", 0)
	const header = "uid,tenant_id,url,event_types\n"
	const row = ",acme,https://example.com/,"
	f.Run(header+"4"+row, "", 1, "line 2: refused: event_types: must not be empty")
	for _, flags := range []string{"--dry-run", "", "--json"} {
		f.Run(header+"1"+row+"ORDER_PAID\n2"+row+"all\n3"+row+"all\n4"+row, flags+" --empty-event-types all", 0,
			"line 2: warning: The catalog has no event type that matches ORDER_PAID", "lines 3-4: warning", "gets every event (*): line 5")
	}
	f.Run(header+"1"+row, "--update", 0, "kept the stored event_types")
	for _, empty := range []string{"", "[]", "{NULL}", "[null]"} {
		file := header + "1" + row + empty + "\nnew" + row + empty
		f.Run(file, "--sync", 1, "--empty-event-types", "2 refused")
		f.Run(file, "--sync --dry-run --empty-event-types all", 0, "would change event_types\n", "every event (*): lines 2-3")
		f.Run(file, "--sync --dry-run --empty-event-types disable", 0, "would change enabled\n", "2 rows are disabled")
	}
}

func TestImportListsAbsentEndpoints(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewImportFixture(t, dsn)
		f.Run("uid,tenant_id,url\nleft,t0,https://example.com/\nlast,acme,https://example.com/\nbad,t0,https://example.com/", "", 0)
		file := manyEndpoints(migration.ImportBatchRows+1, 50)
		f.Run(file+"bad,t0,invalid,,a.b,", "--sync --profile old", 1, "(t0, uid left), still enabled", "(acme, uid last)", "2 endpoints are not in the file")
		for _, text := range []string{file, "uid,tenant_id\n", ""} {
			f.Run(text, "--sync --tenant acme --json", 0, `{"action":"absent"`, `"uid":"last"`, "1 endpoint is not in the file")
		}
	})
}

func TestImportStoresAPreviousSecret(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewImportFixture(t, dsn)
		receiver := receivertest.New(t, nil)
		now := time.Now()
		file := func(uid string, current int, previous string, overlap time.Duration) string {
			return "uid,tenant_id,url,secret,previous_secret,previous_secret_expires_at\n" +
				strings.Join([]string{uid, "acme", receiver.URL, hushSecret(current), previous, now.Add(overlap).Format(time.RFC3339Nano)}, ",")
		}
		expectSignatures := func(uid string, want int) {
			t.Helper()
			before := len(receiver.Requests())
			_, err := f.Engine.TestWebhook(t.Context(), f.Endpoint("acme", uid).ID, engine.Actor{})
			f.Check(err)
			request := receiver.Wait(t, before+1)[before]
			if got := strings.Count(request.Get("webhook-signature"), "v1,"); got != want {
				t.Errorf("%s: want %d signatures, got %q", uid, want, request.Header)
			}
		}
		for _, name := range []string{"standard", "svix"} {
			first := file(name, 2, hushSecret(1), time.Hour)
			f.Run(first, "--profile "+name, 0, "1 created")
			f.Run(first, "--sync", 0, "1 unchanged")
			if out := f.Run(first, "--sync --ignore-columns secret", 0); strings.Contains(out, "no secret") {
				t.Errorf("want no warning about an ignored column:\n%s", out)
			}
			expectSignatures(name, 2)
			_, err := f.Engine.RevokePrevious(t.Context(), f.Endpoint("acme", name).ID, engine.Actor{})
			f.Check(err)
			f.Run(first, "--sync", 1, "previous_secret was replaced earlier")
			f.Run(file(name, 2, hushSecret(1), -time.Hour), "--sync", 0, "1 unchanged")
			f.Run(file(name, 3, hushSecret(2), time.Hour), "--sync", 0, "changed secret, previous_secret\n")
			f.Run(file(name, 2, hushSecret(3), time.Hour), "--sync", 1, "refused: secret was replaced earlier")
			f.Run(file(name, 3, "", 0), "--update", 0, "kept the stored previous_secret")
			expectSignatures(name, 2)
			f.Run(file(name, 3, "", 0), "--sync", 0, "changed previous_secret\n")
			expectSignatures(name, 1)
			f.Run(file(name, 3, hushSecret(2), time.Hour), "--sync", 1, "previous_secret was replaced earlier")
			onlySecret := func(n int) string { return "uid,tenant_id,secret\n" + name + ",acme," + hushSecret(n) }
			f.Run(onlySecret(4), "--update", 0, "changed secret, previous_secret\n")
			f.Run(onlySecret(4), "--update", 0, "1 unchanged")
			expectSignatures(name, 2)
			f.Run(onlySecret(5), "--sync", 0)
			expectSignatures(name, 1)
		}
		f.Run(file("new", 2, "HUSH", time.Hour), "--profile old", 1, "carries only one signature")
		f.Run(file("new", 2, "HUSH", time.Hour), "", 1, "refused: previous_secret: ")
		f.Run(file("new", 2, hushSecret(2), time.Hour), "", 1, "must differ")
		f.Run(file("new", 2, hushSecret(1), 2*engine.MaxOverlap), "", 1, "previous_secret_expires_at: must be at most")
		f.Run(file("new", 2, hushSecret(1), 0), "--ignore-columns previous_secret_expires_at", 1, "is required with previous_secret")
	})
}
