package config

import "strings"

// Group is a set of related settings. It is a section of serve's help, and a table in
// docs/configuration.md.
type Group struct {
	ID    string   // names the generated table in the manual
	Title string   // the heading in the help and in the manual
	Names []string // the settings, in the order in which they are shown
}

// Groups lists every setting once.
var Groups = []Group{
	group("server", "Server", "listen tls-cert tls-key public-url trusted-proxies api deliver shutdown-grace"),
	group("keys", "Keys", "admin-key master-key master-key-file master-key-lost"),
	group("storage", "Storage and retention", "data sync retain audit-retain"),
	group("postgresql", "PostgreSQL",
		"database database-schema database-conns database-listen database-reserve database-wait database-lease"),
	group("events", "Incoming events", "outbox outbox-idle-interval sources max-event-bytes text-fields text-bytes public-catalog"),
	group("delivery", "Delivery", "default-profile default-concurrency max-in-flight memory user-agent api-version tenant-destinations"),
	group("network", "Outbound network",
		"allow-networks allow-http own-hosts egress-proxy egress-proxy-cert egress-proxy-key ca-file client-cert client-key source-addresses"),
	group("limits", "Limits and quotas",
		"max-webhooks key-rate tenant-rate test-rate expensive-requests quota-events-per-day quota-bytes-per-day quota-deliveries-per-day"),
	group("console", "Console and portal", "console console-listen portal-name portal-logo portal-logo-dark portal-accent portal-frames"),
	group("sign-in", "Single sign-on", "oidc-issuer oidc-client-id oidc-client-secret oidc-client-secret-file oidc-scopes oidc-rules oidc-session"),
	group("notifications", "Email and notifications",
		"smtp-url smtp-password-file smtp-from smtp-helo notify-email email-link notify-url notify-command"),
	group("monitoring", "Logs, metrics and traces", "log-level log-format metrics-auth event-class otlp-endpoint carry-traceparent"),
	group("inboxes", "Pull inboxes", "inbox-events inbox-bytes inbox-readers key-readers session-idle"),
	group("sentinels", "Sentinels and MCP", "max-sentinels keep-sentinels sentinel-queue mcp-user-subscriptions mcp-max-ttl"),
	group("github", "GitHub", "github-webhook-secret github-webhook-secret-file github-webhook-path github-webhook-tenant gh-command gh-every"),
	group("svix", "Svix API", "svix-api svix-jwt-secret svix-jwt-secret-file svix-org"),
}

func group(id, title, names string) Group {
	return Group{ID: id, Title: title, Names: strings.Fields(names)}
}

// Variables returns the environment variables of the group's settings that have no flag.
func (g Group) Variables() []string {
	var variables []string
	for _, name := range g.Names {
		if o, _ := option(name); o.EnvOnly {
			variables = append(variables, o.Env)
		}
	}
	return variables
}
