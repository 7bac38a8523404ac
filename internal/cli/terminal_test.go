package cli_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rivo/uniseg"

	"github.com/surehook/surehook/internal/cli"
	"github.com/surehook/surehook/internal/cli/kit"
)

const (
	longID     = "_01MBJZQS80RTVEFW62T365ES1"
	longURL    = "https://hooks.acme-industries.example.com/integrations/billing/webhooks/incoming/production"
	longText   = "the TLS certificate of hooks.acme-industries.example.com has expired, and the connection was therefore refused"
	listedRows = 3
)

// longItem has the fields of every listed resource, with long values that differ between rows.
func longItem(row int) string {
	at := time.Now().Add(-time.Duration(row) * time.Hour).Format(time.RFC3339)
	return strings.NewReplacer("#", strconv.Itoa(row), "$ID", longID, "$URL", longURL, "$TEXT", longText, "$AT", at).Replace(`{
		"id":"row$ID#", "event_id":"evt$ID#", "webhook_id":"whk$ID#", "tenant_id":"acme-industries-gmbh-#", "scope":"tenant",
		"name":"Acme Industries Gesellschaft mit beschränkter Haftung #", "uid":"acme-production-eu-#", "owner":"subscription-2291-#",
		"type":"customer.subscription.updated#", "event_type":"customer.subscription.updated#", "url":"$URL/#",
		"event_types":["order.*","invoice.payment_failed","customer.subscription.updated#"], "enabled":true, "consecutive_failures":1#,
		"status":"pending", "state":"running", "attempt":#, "attempts":1#, "duration_ms":15000.#, "error":"tls_certificate",
		"last_error":"tls_certificate", "waiting_reason":"scheduled", "message":"$TEXT", "reason":"$TEXT", "description":"$TEXT",
		"permissions":["events:write","events:pull","webhooks:manage","read"], "hint":"abc#", "position":"orders/3/12345678#", "body":"$TEXT",
		"actor":"key$ID#", "action":"webhook.rotate_secret", "details":{"url":"$URL"}, "at":"$AT",
		"created_at":"$AT", "updated_at":"$AT", "next_attempt_at":"$AT", "last_used_at":"$AT", "last_message_at":"$AT", "last_error_at":"$AT"}`)
}

// listServer answers every request with a page of long items, or with one if the path ends in an
// ID. It counts the requests.
func listServer(t *testing.T) (url string, requests *atomic.Int32) {
	requests = new(atomic.Int32)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if strings.HasSuffix(r.URL.Path, "/ID") {
			fmt.Fprint(w, longItem(1))
			return
		}
		first, _ := strconv.Atoi(r.FormValue("cursor"))
		last := listedRows
		next := ""
		if limit, _ := strconv.Atoi(r.FormValue("limit")); limit > 0 && first+limit < listedRows {
			last = first + limit
			next = strconv.Itoa(last)
		}
		var items []string
		for row := first + 1; row <= last; row++ {
			items = append(items, longItem(row))
		}
		field := "items"
		if r.URL.Path == "/sentinels" {
			field = "sentinels"
		}
		fmt.Fprintf(w, `{%q:[%s],"next":%q}`, field, strings.Join(items, ","), next)
	}))
	t.Cleanup(server.Close)
	return server.URL, requests
}

// runAt runs a command on a terminal of a width, or in a pipe if the width is 0.
func runAt(t *testing.T, url string, width int, args string) (stdout, stderr string) {
	t.Helper()
	var out, errs strings.Builder
	env := cli.Env{Args: strings.Fields(args), Environ: []string{"SUREHOOK_URL=" + url, "SUREHOOK_KEY=key", "NO_COLOR=1"},
		Stdout: &out, Stderr: &errs, StdoutTerminal: width > 0, Width: width}
	if code := cli.Main(t.Context(), env); code != kit.ExitOK {
		t.Fatalf("%s: exit %d, want 0\n%s", args, code, &errs)
	}
	return out.String(), errs.String()
}

func TestTablesFitTheTerminalAndKeepTheirIDs(t *testing.T) {
	url, _ := listServer(t)
	// Each command is listed with the prefixes of the IDs that the next command needs.
	for args, prefixes := range map[string]string{
		"endpoints list":           "row",
		"endpoints attempts ID":    "row evt",
		"events list":              "row",
		"events get ID --attempts": "row whk",
		"deliveries --endpoint ID": "evt",
		"deliveries --event ID":    "whk",
		"dead-letters list":        "row evt whk",
		"replays list":             "row",
		"keys list":                "row",
		"tenants list":             "row",
		"partners list":            "row",
		"sentinel list":            "row",
		"sources refusals orders":  "row",
		"audit":                    "key",
		"sources list":             "",
		"event-types list":         "",
		"profiles list":            "",
		"usage":                    "",
	} {
		for _, width := range []int{80, 100, 140} {
			table, _ := runAt(t, url, width, args)
			if slices.ContainsFunc(strings.Split(table, "\n"), func(line string) bool { return uniseg.StringWidth(line) > width }) {
				t.Errorf("%s is wider than %d columns:\n%s", args, width, table)
			}
			for prefix := range strings.FieldsSeq(prefixes) {
				if id := prefix + longID + "2"; !strings.Contains(table, id) {
					t.Errorf("%s at %d columns lacks the ID %s:\n%s", args, width, id, table)
				}
			}
		}
	}
}

func TestPipesGetEveryColumnAndTheAPIsWords(t *testing.T) {
	url, _ := listServer(t)
	for _, tc := range []struct{ args, piped, onTerminal string }{
		{"endpoints list", longURL, "…"},
		{"events list", "IDENTITY", "h ago"},
		{"deliveries --endpoint ID", "pending", "retrying"},
		{"deliveries --endpoint ID", "scheduled", "retry delay"},
		{"endpoints get ID", "", "last error"},
	} {
		piped, _ := runAt(t, url, 0, tc.args)
		if !strings.Contains(piped, tc.piped) || strings.Contains(piped, tc.onTerminal) {
			t.Errorf("%s in a pipe: want %q and no %q in\n%s", tc.args, tc.piped, tc.onTerminal, piped)
		}
		if shown, _ := runAt(t, url, 110, tc.args); !strings.Contains(shown, tc.onTerminal) {
			t.Errorf("%s on a terminal: want %q in\n%s", tc.args, tc.onTerminal, shown)
		}
	}
}

func TestACutListSaysSoWithoutAnotherRequest(t *testing.T) {
	url, requests := listServer(t)
	for _, command := range []string{"endpoints list", "endpoints attempts ID", "events list", "deliveries --endpoint ID", "dead-letters list",
		"sentinel list", "sources refusals orders", "audit"} {
		for limit, cut := range map[int]bool{listedRows - 1: true, listedRows: false, 0: false} {
			requests.Store(0)
			args := fmt.Sprintf("%s --json --limit %d", command, limit)
			stdout, stderr := runAt(t, url, 0, args)
			if strings.Contains(stderr, "more rows; use --limit 0") != cut {
				t.Errorf("%s of %d rows said %q, want a note: %t", args, listedRows, stderr, cut)
			}
			if rows := strings.Count(stdout, "\n"); limit > 0 && rows != limit {
				t.Errorf("%s printed %d rows, want %d", args, rows, limit)
			}
			if requests.Load() != 1 {
				t.Errorf("%s sent %d requests, want 1", args, requests.Load())
			}
		}
	}
}

func TestANarrowEventListKeepsTheTenantBeforeTheTime(t *testing.T) {
	event := func(row int) string {
		at := time.Now().Add(-time.Duration(row) * 5 * time.Hour).Format(time.RFC3339)
		return fmt.Sprintf(`{"id":"evt%s%d","type":"invoice.payment_failed","tenant_id":"customer-%[2]d","created_at":%q,"deliveries":{"succeeded":1}}`, longID, row, at)
	}
	url := cannedServer(t, map[string]string{"/v1/events": `{"items":[` + event(1) + "," + event(2) + `]}`})
	if table, _ := runAt(t, url, 80, "events list"); !strings.Contains(table, "customer-2") || !strings.Contains(table, "Not shown: ACCEPTED") {
		t.Errorf("want the tenants instead of ACCEPTED in\n%s", table)
	}
}

func TestStatusWrapsAProblemOnlyOnATerminal(t *testing.T) {
	url := cannedServer(t, map[string]string{"/v1/status": fmt.Sprintf(`{"healthy":true,"problems":[{"cause":%[1]q,"remedy":%[1]q}]}`, longText)})
	const wrapped = "has expired, and the\n         connection was therefore refused\n"
	if shown, _ := runAt(t, url, 90, "status"); strings.Count(shown, wrapped) != 2 {
		t.Errorf("on a terminal: want the cause and the remedy to end in %q:\n%s", wrapped, shown)
	}
	if piped, _ := runAt(t, url, 0, "status"); strings.Count(piped, longText) != 2 {
		t.Errorf("in a pipe: want the cause and the remedy on one line each:\n%s", piped)
	}
}
