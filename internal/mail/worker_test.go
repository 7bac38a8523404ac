package mail_test

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const adminKey = "test-admin-key-0123456789"

// node is a running server.
type node struct {
	*client.Client
	t    *testing.T
	url  string
	logs *testkit.Buffer
	stop func()
}

func startNode(t *testing.T, data, dsn string, environ ...string) *node {
	cfg := load(t, append(environ, "SUREHOOK_LISTEN=127.0.0.1:0", "SUREHOOK_DATA="+data, "SUREHOOK_ADMIN_KEY="+adminKey,
		"SUREHOOK_MASTER_KEY="+strings.Repeat("07", 32), "SUREHOOK_ALLOW_NETWORKS=127.0.0.0/8", "SUREHOOK_METRICS_AUTH=open")...)
	cfg.Database = dsn
	n := &node{t: t, logs: new(testkit.Buffer)}
	a, err := app.Start(t.Context(), cfg, apptest.Seeded(t, app.Options{Log: n.logs, EmailPoll: 20 * time.Millisecond}))
	check(t, err)
	n.stop = func() { check(t, a.Stop(context.Background())) }
	t.Cleanup(n.stop)
	n.url = "http://" + a.Addr.String()
	n.Client, err = client.New(n.url, adminKey)
	check(t, err)
	return n
}

// counted reports whether the node has counted an attempt to send email with a result.
func (n *node) counted(result string) bool {
	request, err := http.NewRequestWithContext(n.t.Context(), http.MethodGet, n.url+"/metrics", nil)
	check(n.t, err)
	response, err := http.DefaultClient.Do(request)
	check(n.t, err)
	body, err := io.ReadAll(response.Body)
	check(n.t, err)
	check(n.t, response.Body.Close())
	_, value, found := strings.Cut(string(body), `surehook_emails_total{result="`+result+`"} `)
	return found && value[0] != '0'
}

// endpoint creates an endpoint whose receiver responds with the returned status.
func (n *node) endpoint(tenant string, initial int32) (string, *atomic.Int32) {
	status := new(atomic.Int32)
	status.Store(initial)
	r := receivertest.New(n.t, func(int, receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Status: int(status.Load()), Body: "private-response"}
	})
	w, err := n.CreateWebhook(n.t.Context(), client.WebhookInput{TenantID: tenant, Platform: tenant == "", URL: r.URL + "/private-path?k=private-query",
		EventTypes: []string{"for." + tenant + "x"}, Limits: &client.Limits{Attempts: 4, WaitsMS: []int{1, 1, 1}}})
	check(n.t, err)
	return w.ID, status
}

func (n *node) publish(tenant string) {
	_, err := n.Publish(n.t.Context(), client.Event{Type: "for." + tenant + "x", TenantID: tenant, Data: json.RawMessage(`"private-data"`)})
	check(n.t, err)
}

func (n *node) enable(id string) {
	_, err := n.UpdateWebhook(n.t.Context(), id, client.WebhookPatch{Enabled: new(true)})
	check(n.t, err)
}

func says(t *testing.T, m message, subject string, phrases ...string) {
	t.Helper()
	if !strings.HasSuffix(m.Subject, subject) || strings.Contains(m.Subject+m.Text+m.HTML, "private-") {
		t.Errorf("want %q, got %+v", subject, m)
	}
	for _, phrase := range phrases {
		if !strings.Contains(m.Text, phrase) || !strings.Contains(m.HTML, phrase) {
			t.Errorf("%q is missing in %+v", phrase, m)
		}
	}
}

func TestEmailJobRunsOnRequest(t *testing.T) {
	cfg := load(t, "SUREHOOK_SMTP_URL=smtp://"+login+"@"+testkit.FreeAddr(t)) // no message is due, so nothing connects
	server := apptest.Start(t, cfg, app.Options{Log: io.Discard})
	enginetest.RunJob(t, server.Engine, "email", "email")
}

func TestOwnersAreToldOfFailureDisablingAndRecovery(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		server := startSMTP(t, "starttls")
		environ := []string{
			"SUREHOOK_SMTP_URL=smtp://" + login + "@" + server.addr, "SUREHOOK_CA_FILE=" + server.certificate, "SUREHOOK_PORTAL_NAME=Café hooks",
			"SUREHOOK_NOTIFY_EMAIL=operator@example.com", "SUREHOOK_EMAIL_LINK=https://example.com/hooks?c={tenant_id}",
		}
		n := startNode(t, t.TempDir(), dsn, environ...)
		if dsn != "" {
			startNode(t, t.TempDir(), dsn, environ...)
		}
		_, err := n.PutTenant(t.Context(), "acme", client.TenantInput{Name: "<b>Acme</b>\r\nBcc: x@example.com",
			ContactEmails: &[]string{"a@example.com", "unknown@example.com", "busy@example.com"},
			Metadata:      &map[string]string{"svix.email": "A@example.com; Svix <svix@example.com>, nonsense"}})
		check(t, err)
		id, status := n.endpoint("acme", 503)
		n.publish("acme")
		first := server.await(t, "a@example.com", 1)
		says(t, first, "[Café hooks] Your webhook endpoint at 127.0.0.1 is failing", id, "HTTP status 503", "for 5 days", "https://example.com/hooks?c=acme")
		if strings.Contains(first.HTML, "<b>Acme") || strings.Contains(first.Text, "\nBcc") {
			t.Errorf("the tenant's name is not escaped: %+v", first)
		}
		status.Store(200)
		n.publish("acme")
		says(t, server.await(t, "a@example.com", 2), "has recovered", id)

		status.Store(410) // disables without a run of failures
		n.publish("acme")
		says(t, server.await(t, "a@example.com", 3), "was disabled", "410 Gone", "enable the endpoint")
		status.Store(200)
		n.enable(id)
		n.publish("acme")
		for _, to := range []string{"a@example.com", "busy@example.com", "svix@example.com"} {
			says(t, server.await(t, to, 4), "has recovered", id)
		}

		id, _ = n.endpoint("", 410)
		n.publish("")
		says(t, server.await(t, "operator@example.com", 1), "was disabled", id)
		if got := server.received("a@example.com"); len(got) != 4 || len(server.received("A@example.com")) > 0 {
			t.Errorf("%+v", got)
		}
	})
}

func TestMessagesSurviveAnOutageAWrongPasswordAndRestarts(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		server := startSMTP(t, "starttls")
		data := t.TempDir()
		start := func(url string) *node {
			return startNode(t, data, dsn, "SUREHOOK_SMTP_URL="+url, "SUREHOOK_CA_FILE="+server.certificate)
		}
		down := receivertest.New(t, nil) // accepts connections only until it is closed
		down.Close()
		n := start("smtp" + strings.TrimPrefix(down.URL, "http"))
		_, err := n.PutTenant(t.Context(), "acme", client.TenantInput{ContactEmails: &[]string{"removed@example.com", "ops@example.com"}})
		check(t, err)
		id, _ := n.endpoint("acme", 410)
		n.publish("acme")
		testkit.WaitFor(t, patience, "a deferred message", func() bool { return n.counted("deferred") })
		_, err = n.UpdateTenant(t.Context(), "acme", client.TenantPatch{ContactEmails: &[]string{"ops@example.com"}})
		check(t, err)
		n.stop()

		n = start("smtp://mailer:wrong-password@" + server.addr)
		testkit.WaitFor(t, patience, "a rejected login", func() bool { return n.counted("rejected") })
		n.stop()
		if logs := n.logs.String(); !strings.Contains(logs, "535") || strings.Contains(logs, "wrong-password") {
			t.Error(logs)
		}

		start("smtp://" + login + "@" + server.addr)
		says(t, server.await(t, "ops@example.com", 1), "was disabled", id)
		if got := server.received("removed@example.com"); len(got) > 0 {
			t.Errorf("a removed contact got %+v", got)
		}
	})
}
