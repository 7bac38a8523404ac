package migration_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/cli/migration"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	usecase "github.com/surehook/surehook/internal/service/migration"
	"github.com/surehook/surehook/internal/testkit/clitest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestImportedEndpointsSignWithTheirSecrets(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewImportFixture(t, dsn)
		type request struct {
			header http.Header
			body   []byte
		}
		requests := make(chan request, 1)
		receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body) // a short body fails the comparison
			requests <- request{r.Header, body}
		}))
		defer receiver.Close()
		expectDelivery := func(header, secret string) {
			t.Helper()
			_, err := f.Engine.Publish(t.Context(), surehook.Event{Type: "a.b", Tenant: "acme", Data: []byte("1")})
			f.Check(err)
			got := <-requests
			mac := hmac.New(sha256.New, []byte(secret))
			mac.Write(got.body)
			if got.header.Get(header) != hex.EncodeToString(mac.Sum(nil)) || got.header.Get("X-Token") != "t" {
				t.Fatalf("wrong headers: %v", got.header)
			}
		}
		file := "uid;tenant_id;url;secret;headers\n1;acme;" + receiver.URL + ";\" HUSH\r\n \";{\"X-Token\":\"t\"}\n"
		f.Run(file, "--profile old", 0, "1 created")
		expectDelivery("X-old", " HUSH\r\n ")
		f.Run(file, "--profile old --update", 0, "1 unchanged")
		f.Run(file, "--profile corrected", 0, "line 2: exists, and differs in profile", "add --update")
		expectDelivery("X-old", " HUSH\r\n ")
		f.Run(file, "--profile corrected --update", 0, "1 updated")
		expectDelivery("X-corrected", " HUSH\r\n ")
		f.Run("uid,tenant_id,secret\n1,acme,HUSH2\n", "--update", 0, "1 updated")
		expectDelivery("X-corrected", "HUSH2")
		f.Run("uid,tenant_id\n1,acme\n", "--profile standard --update", 1, "cannot use this endpoint's secret")
		f.Run("uid,tenant_id,secret\n1,acme,whsec_"+strings.Repeat("HUSH", 8), "--profile standard --update", 0, "1 updated")
	})
}

func TestImportChangesOnlyTheGivenSettings(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewImportFixture(t, dsn)
		f.Run(`uid;tenant_id;url;event_types;enabled;paused;description;headers;limits;ordering
on;acme;https://example.com/1;a.b;t;t;kept;{"A":"1"};{"attempts":3};sequence
off;acme;https://example.com/2;*;f;;;;;
off;globex;https://example.com/3;*;f;;;;;`, "", 0, "3 created", "3 rows have no secret: lines 2-4")
		before := f.Endpoint("acme", "on")
		f.Run("uid,tenant_id,url,description\non,acme,https://example.org/1,\noff,acme,https://example.org/2,", "--update --allow-moved-credentials", 0, "2 updated")
		on := f.Endpoint("acme", "on")
		if on.URL != "https://example.org/1" || !on.Enabled || on.Managed || on.Secrets != before.Secrets || on.Version != 2 {
			t.Errorf("after a new URL: %+v", on)
		}
		if !on.Limits.Paused || on.Limits.Attempts != 3 || !on.Ordered || on.Description != "kept" || on.Headers["A"] != "1" || on.EventTypes[0] != "a.b" {
			t.Errorf("a setting was lost: %+v", on)
		}
		if off := f.Endpoint("acme", "off"); off.URL != "https://example.org/2" || off.DisabledReason != surehook.ReasonManual {
			t.Errorf("a disabled endpoint after a new URL: %+v", off)
		}
		f.Run("uid,tenant_id,enabled,paused,headers,ordering\non,acme,t,f,{},none\noff,acme,t,,,\noff,globex,t,,,", "--update --tenant acme", 0, "2 updated")
		if on = f.Endpoint("acme", "on"); on.Limits.Paused || len(on.Headers) > 0 || on.Ordered {
			t.Errorf("after the switch: %+v", on)
		}
		off := f.Endpoint("acme", "off")
		if !off.Enabled || f.Endpoint("globex", "off").Enabled {
			t.Error("--tenant enabled the wrong endpoints")
		}
		periods, err := engineparts.Of(f.Engine).Store.DisabledPeriods(t.Context(), off.Key, time.Time{})
		if err != nil || len(periods) != 1 || periods[0].Last == math.MaxInt64 {
			t.Errorf("disabled periods: %+v, %v", periods, err)
		}
		if history, err := engineparts.Of(f.Engine).Store.AuditOf(t.Context(), off.ID, surehook.Page{Limit: 10}); err != nil || len(history) != 3 {
			t.Errorf("history: %+v, %v", history, err)
		}
	})
}

func TestImportRefusesRowsAndContinues(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewImportFixture(t, dsn)
		_, err := f.API.ApplyWebhooks(t.Context(), client.WebhookList{Endpoints: []client.AppliedWebhook{{UID: "managed", TenantID: "acme", Target: "pull"}}})
		f.Check(err)
		f.Run("uid,tenant_id,url,profile\nstrict,acme,https://example.com/,pylota", "", 0)
		const file = `uid,tenant_id,url,secret,description,profile
twice,acme,https://example.com/,HUSH1,,old
twice,acme,https://example.com/,HUSH2,,old
HUSH3,HUSH3,shifted,,,
all,,https://example.com/,HUSH4,,old
managed,acme,,,changed,
strict,acme,https://example.org/,,,
prefix,acme,https://example.com/,HUSH5,,
good,acme,https://example.com/,HUSH6,,old`
		for _, flags := range []string{"--update --dry-run", "--update"} {
			f.Run(file, flags, 1, "line 2: refused: uid: line 3", "line 3: refused: uid: line 2", "line 4: refused: url", "line 5: refused: tenant_id",
				"line 6: refused: the endpoint is managed", "line 7: refused: this change would disable", "line 8: refused: secret", "7 rows were refused")
			if created := f.Endpoint("acme", "good") != nil; created != (flags == "--update") {
				t.Errorf("%s: created is %v", flags, created)
			}
		}
		f.Run("uid,platform,url\nall,TRUE,https://example.com/", "", 0, "1 created")
		f.Run("uid,tenant_id,url\nfirst,acme,https://example.com/\nsecond,acme,\"", "", kit.ExitUsage, "line 3", kit.NothingChanged)
		f.Run("uid,tenant_id\n1,acme", "--profile typo", kit.ExitUsage, "no profile typo")
		f.Run("uid,tenant_id\n1,acme", "--tenant typo", kit.ExitUsage, "no row for the tenant typo")
		if f.Endpoint("acme", "first") != nil {
			t.Error("a row of an unusable file was imported")
		}
	})
}

func TestImportRouteValidatesEachEndpointSeparately(t *testing.T) {
	f := clitest.NewImportFixture(t, "")
	valid := client.WebhookInput{UID: "1", TenantID: "acme", URL: "https://example.com/"}
	var request client.WebhookImport
	var want []string
	add := func(reason string, change func(*client.WebhookInput)) {
		in := valid
		change(&in)
		request.Endpoints = append(request.Endpoints, client.ImportedWebhook{WebhookInput: in})
		want = append(want, reason)
	}
	add("uid: is required", func(in *client.WebhookInput) { in.UID = "" })
	add("description: must not contain U+0000", func(in *client.WebhookInput) { in.Description = "\x00" })
	add("event_types: must not be empty", func(in *client.WebhookInput) { in.EventTypes = []string{} })
	add("ordering: ", func(in *client.WebhookInput) { in.Ordering = "random" })
	add("secret: is the placeholder", func(in *client.WebhookInput) { in.Secret = "[hidden]" })
	add("", func(*client.WebhookInput) {})
	add("uid: is listed twice", func(*client.WebhookInput) {})
	results, err := f.API.ImportWebhooks(t.Context(), request)
	f.Check(err)
	for i, reason := range want {
		if got := results[i]; !strings.HasPrefix(got.Reason, reason) || (got.Action == migration.ImportCreate) != (reason == "") {
			t.Errorf("want %q, got %+v", reason, got)
		}
	}
	request.Endpoints = make([]client.ImportedWebhook, usecase.MaxImportedWebhooks+1)
	if _, err := f.API.ImportWebhooks(t.Context(), request); err == nil || !strings.Contains(err.Error(), "at most 500") {
		t.Errorf("too many endpoints: %v", err)
	}
}

// manyEndpoints returns a file in which each tenant's rows are spread over all batches.
func manyEndpoints(rows, tenants int) string {
	var file strings.Builder
	file.WriteString("uid,tenant_id,url,secret,event_types,description\n")
	for i := range rows {
		fmt.Fprintf(&file, "%d,t%d,https://h%[1]d.example.com/in,HUSH%[1]d,\"{a.b,c.*}\",Endpoint %[1]d\n", i, i%tenants)
	}
	return file.String()
}

func TestImportDryRunPredictsTheEndpointLimitAcrossBatches(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewImportFixture(t, dsn)
		f.Run("uid,tenant_id,url\nearlier,t0,https://example.com/", "", 0)
		file := manyEndpoints(2*migration.ImportBatchRows+12, 25)
		refused := func(flags string) (lines []int) {
			for text := range strings.Lines(f.Run(file, "--json --profile old "+flags, 1)) {
				var row migration.ImportedRow
				f.Check(json.Unmarshal([]byte(text), &row))
				if row.Code == string(surehook.LimitReached) {
					lines = append(lines, row.Line)
				}
			}
			return lines
		}
		predicted := refused("--dry-run")
		if actual := refused(""); len(actual) != 13 || !slices.Equal(predicted, actual) {
			t.Errorf("predicted %v, refused %v", predicted, actual)
		}
		f.Run(file, "--profile old", 1, "0 created, 0 updated, 499 unchanged")
		f.Run(file, "--profile corrected --update", 1, "499 updated")
	})
}

func TestImportReportsSharedAndMissingSecrets(t *testing.T) {
	f := clitest.NewImportFixture(t, "")
	const file = `uid,tenant_id,url,secret
1,acme,https://example.com/,HUSH1
2,acme,https://example.com/,HUSH2
3,acme,https://example.com/,HUSH2
4,globex,https://example.com/,
5,globex,https://example.com/,HUSH1`
	f.Run(file, "--profile old --dry-run", 0, "1 secret is shared", "  line 2 (acme), line 6 (globex)\n", "forge", "1 row has no secret: line 5", "5 to create")
	f.Run(file, "--profile old --dry-run --tenant globex", 0, "  line 2, line 6 (globex)\n")
	f.Run(file, "--profile old", 0, "1 secret is shared", "1 row has no secret", "5 created")
}

func TestImportEmitsOperationalEvents(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewImportFixture(t, dsn)
		types := make(chan string, 2)
		receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			var event struct{ Type string }
			_ = json.NewDecoder(r.Body).Decode(&event) // an empty type fails the comparison
			types <- event.Type
		}))
		defer receiver.Close()
		f.Run("uid,platform,url,event_types\nwatcher,true,"+receiver.URL+","+surehook.TypeEndpointCreated+" "+surehook.TypeEndpointUpdated, "", 0)
		for i, want := range []string{surehook.TypeEndpointCreated, surehook.TypeEndpointUpdated} {
			f.Run(fmt.Sprint("uid,tenant_id,url\n1,acme,https://example.com/", i), "--update", 0)
			if got := <-types; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	})
}

func TestConcurrentBatchesKeepTheLimitAndUniqueUIDs(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewImportFixture(t, dsn)
		const writers, limit = 4, 5
		done := make(chan error)
		for w := range writers {
			go func() {
				var batch []*storage.NewEndpoint
				for i := range 3 {
					ep := &surehook.Endpoint{ID: fmt.Sprintf("whk_%d_%d", w, i), Tenant: "acme", UID: fmt.Sprint(w + i), EventTypes: []string{"*"}}
					batch = append(batch, &storage.NewEndpoint{Endpoint: ep, Limit: limit, Audit: &surehook.AuditEntry{At: time.Now()}})
				}
				done <- engineparts.Of(f.Engine).Store.CreateEndpoints(t.Context(), batch)
			}()
		}
		for range writers {
			f.Check(<-done)
		}
		if stored, err := f.Engine.Store().ListEndpoints(t.Context(), surehook.EndpointFilter{Tenant: "acme"}, surehook.Page{Limit: 10}); err != nil || len(stored) != limit {
			t.Errorf("%d endpoints, %v", len(stored), err)
		}
	})
}

func BenchmarkImportUpdates1000Endpoints(b *testing.B) {
	file := manyEndpoints(1000, 500)
	f := clitest.NewImportFixture(b, "")
	f.Run(file, "--profile old", 0)
	for i := 0; b.Loop(); i++ {
		f.Run(file, "--update --profile "+[]string{"corrected", "old"}[i%2], 0, "1000 updated")
	}
}
