package archtest

import (
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
)

// settingGroups maps each table of docs/configuration.md to its settings, in the order of the rows.
var settingGroups = map[string]string{
	"server":     "listen tls-cert tls-key public-url trusted-proxies api deliver shutdown-grace",
	"keys":       "SUREHOOK_ADMIN_KEY SUREHOOK_MASTER_KEY master-key-file master-key-lost",
	"storage":    "data sync retain audit-retain",
	"postgresql": "database database-schema database-conns database-listen database-reserve database-wait database-lease",
	"events":     "outbox outbox-idle-interval sources max-event-bytes text-fields text-bytes public-catalog",
	"delivery":   "default-profile default-concurrency max-in-flight memory user-agent api-version tenant-destinations",
	"network": "allow-networks allow-http own-hosts egress-proxy egress-proxy-cert egress-proxy-key ca-file client-cert client-key " +
		"source-addresses",
	"limits": "max-webhooks key-rate tenant-rate test-rate expensive-requests quota-events-per-day quota-bytes-per-day " +
		"quota-deliveries-per-day",
	"console":       "console console-listen portal-name portal-logo portal-logo-dark portal-accent portal-frames",
	"sign-in":       "oidc-issuer oidc-client-id SUREHOOK_OIDC_CLIENT_SECRET oidc-client-secret-file oidc-scopes oidc-rules oidc-session",
	"notifications": "smtp-url smtp-password-file smtp-from smtp-helo notify-email email-link notify-url notify-command",
	"monitoring":    "log-level log-format metrics-auth event-class otlp-endpoint carry-traceparent",
	"inboxes":       "inbox-events inbox-bytes inbox-readers key-readers session-idle",
	"sentinels":     "max-sentinels keep-sentinels sentinel-queue mcp-user-subscriptions mcp-max-ttl",
	"github":        "SUREHOOK_GITHUB_WEBHOOK_SECRET github-webhook-secret-file github-webhook-path github-webhook-tenant gh-command gh-every",
	"svix":          "svix-api SUREHOOK_SVIX_JWT_SECRET svix-jwt-secret-file svix-org",
}

func TestSettingsAreDocumented(t *testing.T) {
	unlisted := map[string]string{}
	const headerLines = 2
	for _, line := range strings.Split(strings.TrimSpace(config.Markdown()), "\n")[headerLines:] {
		name, row := settingRow(t, line)
		unlisted[name] = row
	}
	for group, names := range settingGroups {
		rows := []string{"| Setting | Default | Description |", "|---|---|---|"}
		for name := range strings.FieldsSeq(names) {
			row, ok := unlisted[name]
			if !ok {
				t.Fatalf("the group %s has %s, which is not a setting or is in two groups", group, name)
			}
			rows = append(rows, row)
			delete(unlisted, name)
		}
		testkit.DocSection(t, "../../../docs/configuration.md", "settings-"+group, strings.Join(rows, "\n"))
	}
	for name := range unlisted {
		t.Errorf("the setting %s is in no table of the manual: add it to settingGroups", name)
	}
}

// settingRow shortens a row of --print-settings. The page states how a flag's
// variable is named instead of listing it, so every variable must follow that rule.
func settingRow(t *testing.T, line string) (setting, row string) {
	t.Helper()
	const none = "–"
	cells := strings.SplitN(strings.TrimPrefix(line, "| "), " | ", 4)
	name, variable, fallback, rest := cells[0], cells[1], cells[2], cells[3]
	if name == none {
		name = variable
	} else if want := strings.ToUpper(strings.NewReplacer("--", "SUREHOOK_", "-", "_").Replace(name)); variable != want {
		t.Errorf("%s has the variable %s, but the manual implies %s", name, variable, want)
	}
	if fallback == none {
		fallback = ""
	}
	return strings.Trim(name, "`-"), "| " + name + " | " + fallback + " | " + rest
}
