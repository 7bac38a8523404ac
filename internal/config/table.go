package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/storage/pgdsn"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/service/signin"
	"github.com/surehook/surehook/internal/source"
)

// Prefix begins the name of every setting in the environment.
const Prefix = "SUREHOOK_"

var table = slices.Concat(options, emailOptions, catalogOptions)

var options = []Option{
	{Name: "listen", Default: "127.0.0.1:8080", Value: "host:port", Help: "listen address for the API and metrics",
		set: func(c *Config, v string) error { c.Listen = v; return hostPort(v) }},
	{Name: "tls-cert", Value: "file", Help: "PEM certificate chain for serving the API and console over HTTPS; reloaded when it changes",
		set: func(c *Config, v string) error { c.TLSCert = v; return nil }},
	{Name: "tls-key", Value: "file", Help: "PEM private key for tls-cert",
		set: func(c *Config, v string) error { c.TLSKey = v; return nil }},
	{Name: "data", Default: "surehook-data", Value: "dir", Help: "directory for the SQLite database and master key; each node needs its own",
		set: func(c *Config, v string) error { c.Data = v; return nil }},
	{Name: "database", Value: "url", Secret: true, Help: "PostgreSQL connection string, as postgres://user:…@host:5432/name or host=… dbname=…; SQLite is used if not set. Prefer the environment variable, which keeps the password out of the process list",
		set: func(c *Config, v string) error { c.Database = v; return database(v) }},
	{Name: "database-schema", Default: "surehook", Value: "name", Help: "PostgreSQL: schema for Surehook's tables",
		set: func(c *Config, v string) error { c.DatabaseSchema = v; return schema(v) }},
	{Name: "database-conns", Default: "12", Value: "n", Help: "PostgreSQL: size of this node's connection pool, from 4 to 1000; the node opens two to ten connections besides",
		set: func(c *Config, v string) (err error) { c.DatabaseConns, err = number(v, 4, 1000); return err }},
	{Name: "database-listen", Value: "url", Secret: true, Help: "PostgreSQL: direct connection for LISTEN/NOTIFY, when database points to a pooler in transaction mode",
		set: func(c *Config, v string) error { c.DatabaseListen = v; return database(v) }},
	{Name: "database-reserve", Default: "true", Flag: true, Help: "PostgreSQL: set 96 MiB of the database's disk aside, so that erasure and crash recovery work when it fills up",
		set: func(c *Config, v string) (err error) { c.DatabaseReserve, err = parse.Bool(v); return err }},
	{Name: "database-wait", Default: "60s", Value: "duration", Help: "PostgreSQL: how long to retry at startup while the database is unreachable, missing or refuses the login, up to 24h; /readyz responds with 503 meanwhile. 0 fails immediately",
		set: func(c *Config, v string) (err error) { c.DatabaseWait, err = duration(v, 0, 24*time.Hour); return err }},
	{Name: "database-lease", Default: "90s", Value: "duration", Help: "PostgreSQL: time before other nodes take over a crashed node's deliveries; restarting it with the same data directory recovers them sooner. Attempts are limited to 3/4 of this time minus 5s",
		set: func(c *Config, v string) (err error) {
			c.DatabaseLease, err = duration(v, 10*time.Second, 10*time.Minute)
			return err
		}},
	{Name: "api", Default: "true", Flag: true, Help: "serve the API; if false, serve only health checks and metrics",
		set: func(c *Config, v string) (err error) { c.API, err = parse.Bool(v); return err }},
	{Name: "deliver", Default: "true", Flag: true, Help: "send deliveries from this node; if false, another node must send them",
		set: func(c *Config, v string) (err error) { c.Deliver, err = parse.Bool(v); return err }},

	{Name: "svix-api", Default: "true", Flag: true, Help: "serve the Svix-compatible API at /api/v1",
		set: func(c *Config, v string) (err error) { c.SvixAPI, err = parse.Bool(v); return err }},
	{Name: "svix-jwt-secret", Secret: true, EnvOnly: true, Help: "HS256 secret of a Svix server whose tokens should keep working at /api/v1",
		set: func(c *Config, v string) error { c.SvixJWTSecret = v; return nil }},
	{Name: "svix-jwt-secret-file", Value: "file", Help: "file containing the Svix JWT secret",
		set: func(c *Config, v string) error { c.SvixJWTSecretFile = v; return nil }},
	{Name: "svix-org", Value: "id", Default: "org_23rb8YdGqMT0qIzpgGwdXfHirMu", Help: "Svix organization whose tokens are accepted; the default is that of a self-hosted server",
		set: func(c *Config, v string) error {
			c.SvixOrg = v
			if !svixid.ValidOrganization(v) {
				return errors.New("must start with org_ and have at most 256 bytes of printable text, as in the sub claim of your token")
			}
			return nil
		}},
	{Name: "console", Default: "true", Flag: true, Help: "serve the web console at /console and the tenant portal at /portal",
		set: func(c *Config, v string) (err error) { c.Console, err = parse.Bool(v); return err }},
	{Name: "console-listen", Value: "host:port", Help: "separate listen address for the console and portal; defaults to the API's address",
		set: func(c *Config, v string) error { c.ConsoleListen = v; return hostPort(v) }},
	{Name: "public-url", Value: "url", Help: "URL at which browsers reach the server, such as https://hooks.example.com or https://example.com/hooks. Links and cookies use its path, and cookies are Secure if it is https",
		set: func(c *Config, v string) (err error) { c.PublicURL, err = publicURL(v); return err }},
	{Name: "oidc-issuer", Value: "url", Help: "OpenID Connect issuer for console sign-in; register public-url/console/oidc/callback as the redirect URI",
		set: func(c *Config, v string) (err error) { c.OIDCIssuer, err = v, issuer(v); return err }},
	{Name: "oidc-client-id", Value: "id", Help: "OIDC client ID",
		set: func(c *Config, v string) error { c.OIDCClientID = v; return nil }},
	{Name: "oidc-client-secret", Secret: true, EnvOnly: true, Help: "OIDC client secret; omit for a public client that uses only PKCE",
		set: func(c *Config, v string) error { c.OIDCClientSecret = v; return nil }},
	{Name: "oidc-client-secret-file", Value: "file", Help: "file containing the OIDC client secret",
		set: func(c *Config, v string) error { c.OIDCClientSecretFile = v; return nil }},
	{Name: "oidc-scopes", Default: "email,profile", Value: "scope,...", Help: "OIDC scopes to request in addition to openid, such as groups",
		set: func(c *Config, v string) error { c.OIDCScopes = items(v); return nil }},
	{Name: "oidc-rules", Value: "rule,...", Help: "rules that map OIDC claims to roles, as claim=value=role: groups=ops=admin,email=*@example.com=read. A role is read, manage, admin or permissions joined by +, optionally restricted by @tenant:id or @partner:id. The first match applies",
		set: func(c *Config, v string) (err error) { c.OIDCRules, err = oidcRules(v); return err }},
	{Name: "oidc-session", Default: "12h", Value: "duration", Help: "maximum lifetime of an OIDC session; sessions also expire after an hour of inactivity",
		set: func(c *Config, v string) (err error) {
			c.OIDCSession, err = duration(v, 5*time.Minute, 24*time.Hour)
			return err
		}},

	{Name: "trusted-proxies", Value: "network,...", Help: "proxies whose X-Forwarded-For header is trusted when limiting failed console sign-ins by client address",
		set: func(c *Config, v string) (err error) { c.TrustedProxies, err = prefixes(v); return err }},
	{Name: "portal-name", Default: "Webhooks", Value: "name", Help: "title of the tenant portal",
		set: func(c *Config, v string) error { c.PortalName = v; return nil }},
	{Name: "portal-logo", Value: "file", Help: "portal logo: PNG, JPEG, WebP or SVG, up to 256 KiB",
		set: func(c *Config, v string) error { c.PortalLogo = v; return nil }},
	{Name: "portal-logo-dark", Value: "file", Help: "portal logo for dark mode; requires portal-logo",
		set: func(c *Config, v string) error { c.PortalLogoDark = v; return nil }},
	{Name: "portal-accent", Value: "color", Help: "color of the portal's buttons, links and menu, such as #1d4ed8; black or white text is chosen for contrast",
		set: func(c *Config, v string) error { c.PortalAccent = v; return colour(v) }},
	{Name: "portal-frames", Value: "origin,...", Help: "origins allowed to embed the portal in a frame, such as https://app.example.com; requires HTTPS, except on localhost",
		set: func(c *Config, v string) error { c.PortalFrames = items(v); return origins(c.PortalFrames) }},

	{Name: "allow-networks", Value: "network,...", Help: "private networks or addresses that deliveries may reach, including over HTTP and on any port. Every tenant can then reach them, so in production list only single addresses that you need, such as a private STS endpoint",
		set: func(c *Config, v string) (err error) { c.AllowNetworks, err = prefixes(v); return err }},
	{Name: "allow-http", Default: "false", Flag: true, Help: "permit endpoints with unencrypted http URLs at public addresses; private addresses stay blocked",
		set: func(c *Config, v string) (err error) { c.AllowHTTP, err = parse.Bool(v); return err }},
	{Name: "tenant-destinations", Value: "type,...", Default: "sqs,s3,eventbridge", Help: "the types of destinations that tenants and partners may set up, or none; existing endpoints keep delivering",
		set: func(c *Config, v string) (err error) { c.TenantDestinations, err = destinationTypes(v); return err }},
	{Name: "own-hosts", Value: "host,...", Help: "this service's public host names, which are rejected in endpoint URLs",
		set: func(c *Config, v string) error { c.OwnHosts = items(v); return nil }},
	{Name: "egress-proxy", Value: "url", Secret: true, Help: "proxy for all deliveries: http://, https:// or socks5://, with an optional user:password@; HTTP_PROXY and HTTPS_PROXY are ignored",
		set: func(c *Config, v string) (err error) { c.EgressProxy, err = proxyURL(v); return err }},
	{Name: "egress-proxy-cert", Value: "file", Help: "PEM client certificate for an https:// egress proxy; receivers never get it",
		set: func(c *Config, v string) error { c.EgressProxyCert = v; return nil }},
	{Name: "egress-proxy-key", Value: "file", Help: "PEM private key for egress-proxy-cert",
		set: func(c *Config, v string) error { c.EgressProxyKey = v; return nil }},
	{Name: "ca-file", Value: "file", Help: "PEM file of additional certificate authorities to trust",
		set: func(c *Config, v string) error { c.CAFile = v; return nil }},
	{Name: "client-cert", Value: "file", Help: "PEM client certificate for receivers that require mutual TLS",
		set: func(c *Config, v string) error { c.ClientCert = v; return nil }},
	{Name: "client-key", Value: "file", Help: "PEM private key for client-cert",
		set: func(c *Config, v string) error { c.ClientKey = v; return nil }},
	{Name: "user-agent", Value: "text", Help: "User-Agent header for deliveries; the default depends on the profile",
		set: func(c *Config, v string) error { c.UserAgent = v; return userAgent(v) }},

	{Name: "default-concurrency", Default: "adaptive", Value: "adaptive|n", Help: "requests in flight to an endpoint that has no cap of its own: adaptive, or a fixed cap from 1 to 256; use the same value on every node",
		set: func(c *Config, v string) (err error) { c.DefaultConcurrency, err = ParseConcurrency(v); return err }},
	{Name: "default-profile", Value: "profile", Help: "profile of new endpoints that name none, including those created in the portal; the default is the custom profile that is marked so, or else standard; use the same value on every node",
		set: (*Config).setDefaultProfile},
	{Name: "max-in-flight", Default: "4096", Value: "n", Help: "maximum concurrent requests across all endpoints; lowered if needed to fit the file descriptor limit",
		set: func(c *Config, v string) (err error) { c.MaxInFlight, err = number(v, 1, 100_000); return err }},
	{Name: "memory", Default: "16MiB", Value: "size", Help: "event data queued in memory, while the rest waits in the store; request bodies in flight have a separate budget of four times this size",
		set: func(c *Config, v string) (err error) { c.Memory, err = size(v, 1<<20, 1<<40); return err }},
	{Name: "max-event-bytes", Default: "1MiB", Value: "size", Help: "maximum size of an event's data; at the default, /api/v1 allows Svix's 2 MiB",
		set: func(c *Config, v string) (err error) { c.MaxEventBytes, err = size(v, 1<<10, 64<<20); return err }},
	{Name: "max-webhooks", Default: "20", Value: "n", Help: "maximum endpoints for each tenant, each partner and the platform; -1: unlimited",
		set: func(c *Config, v string) (err error) { c.MaxWebhooks, err = webhooks(v); return err }},
	{Name: "max-sentinels", Default: "100000", Value: "n", Help: "maximum sentinels for each tenant, each partner and the platform, excluding ended sentinels; -1: unlimited",
		set: func(c *Config, v string) (err error) { c.MaxSentinels, err = webhooks(v); return err }},
	{Name: "keep-sentinels", Default: "168h", remembered: true, Value: "duration", Help: "how long to keep expired and orphaned sentinels; 0: until they are deleted. The store remembers it",
		set: func(c *Config, v string) (err error) {
			if c.KeepSentinels, err = duration(v, 0, 100*365*24*time.Hour); c.KeepSentinels == 0 {
				c.KeepSentinels = -1
			}
			return err
		}},
	{Name: "sentinel-queue", Default: "0", Value: "n", Help: "maximum pending deliveries per webhook sentinel, above which the oldest become failed deliveries; 0: unlimited",
		set: func(c *Config, v string) (err error) { c.SentinelQueue, err = number(v, 0, 100_000_000); return err }},
	{Name: "mcp-user-subscriptions", Default: "100", Value: "n", Help: "maximum live MCP subscriptions for each forwarded user and each API key; -1: unlimited",
		set: func(c *Config, v string) (err error) { c.MCPPerUser, err = webhooks(v); return err }},
	{Name: "mcp-max-ttl", Default: "24h", Value: "duration", Help: "the longest time that an MCP subscription lasts without a renewal, from 1s to 720h",
		set: func(c *Config, v string) (err error) {
			c.MCPMaxTTL, err = duration(v, time.Second, 720*time.Hour)
			return err
		}},

	{Name: "inbox-events", Default: "100000", Value: "n", Help: "maximum events in a pull endpoint's or session's inbox, above which the oldest become failed deliveries; -1: unlimited",
		set: func(c *Config, v string) (err error) { c.InboxEvents, err = inboxEvents(v); return err }},
	{Name: "inbox-bytes", Default: "256MiB", Value: "size", Help: "maximum event data in an inbox, above which the oldest events become failed deliveries",
		set: func(c *Config, v string) (err error) { c.InboxBytes, err = size(v, 1<<20, 1<<40); return err }},
	{Name: "session-idle", Default: "1h", Value: "duration", Help: "time without a pull after which a session ends and its unread events are no longer delivered",
		set: func(c *Config, v string) (err error) {
			c.SessionIdle, err = duration(v, 2*time.Minute, 30*24*time.Hour)
			return err
		}},

	{Name: "key-rate", Default: "0", Value: "n", Help: "API requests per second for each key on this node; 0: unlimited",
		set: func(c *Config, v string) (err error) { c.KeyRate, err = number(v, 0, 1_000_000); return err }},
	{Name: "tenant-rate", Default: "0", Value: "n", Help: "API requests per second for all keys and portal sessions of one tenant or partner on this node; 0: unlimited",
		set: func(c *Config, v string) (err error) { c.TenantRate, err = number(v, 0, 1_000_000); return err }},
	{Name: "quota-events-per-day", Default: "0", Value: "n", Help: "events that a tenant may publish per UTC day, unless it has its own quota; 0: unlimited",
		set: func(c *Config, v string) (err error) { c.Quota.EventsPerDay, err = quotaCount(v); return err }},
	{Name: "quota-bytes-per-day", Default: "0", Value: "size", Help: "event data that a tenant may publish per UTC day, unless it has its own quota; 0: unlimited",
		set: func(c *Config, v string) (err error) { c.Quota.BytesPerDay, err = quotaSize(v); return err }},
	{Name: "quota-deliveries-per-day", Default: "0", Value: "n", Help: "deliveries that a tenant's events may cause per UTC day, unless it has its own quota; 0: unlimited",
		set: func(c *Config, v string) (err error) { c.Quota.DeliveriesPerDay, err = quotaCount(v); return err }},
	{Name: "test-rate", Default: "60", Value: "n", Help: "test deliveries per minute for each tenant, partner or platform key on this node; URL checks and sentinel calls get five times as many; 0: unlimited",
		set: func(c *Config, v string) (err error) { c.TestRate, err = number(v, 0, 1_000_000); return err }},
	{Name: "inbox-readers", Default: "64", Value: "n", Help: "concurrent readers of one inbox on this node; 0: unlimited",
		set: func(c *Config, v string) (err error) { c.InboxReaders, err = number(v, 0, 1_000_000); return err }},
	{Name: "key-readers", Default: "1024", Value: "n", Help: "concurrent inbox readers for each tenant, partner or platform key on this node; 0: unlimited",
		set: func(c *Config, v string) (err error) { c.KeyReaders, err = number(v, 0, 1_000_000); return err }},
	{Name: "expensive-requests", Default: "4", Value: "n", Help: "concurrent searches, statistics, replays, previews and exports on this node, from 2 to 256; one tenant, partner or platform key can run half of them",
		set: func(c *Config, v string) (err error) { c.ExpensiveRequests, err = number(v, 2, 256); return err }},

	{Name: "api-version", Default: "2026-10-01", Value: "date", Help: "api_version in the pylota envelope; a change applies only to new events",
		set: func(c *Config, v string) error { c.APIVersion = v; return accept.APIVersion(v) }},
	{Name: "text-fields", Value: "field,...", Help: "paths of event data fields to truncate to text-bytes, such as extracted_text,message.text; use the same value on every node",
		set: func(c *Config, v string) error { c.TextFields = items(v); return textFields(c.TextFields) }},
	{Name: "text-bytes", Default: "16KiB", Value: "size", Help: "maximum UTF-8 size of each field in text-fields, and of extracted_text at pylota endpoints, from 1KiB to 64KiB, unless the tenant has its own text_bytes; truncation never splits a character",
		set: func(c *Config, v string) (err error) { c.TextBytes, err = size(v, 1<<10, accept.MaxText); return err }},

	{Name: "sync", Default: "full", Value: "mode", Help: "SQLite: disk sync mode: full, or normal, which is faster but can lose the last fraction of a second in a power failure. PostgreSQL ignores it",
		set: func(c *Config, v string) (err error) { c.Sync, err = parse.Choice(v, "full", "normal"); return err }},
	{Name: "retain", Default: "720h", remembered: true, Value: "duration", Help: "retention of events, attempts and failed deliveries, from 2d to 36500d; 0: forever. The store remembers it, so the default applies only to a new store",
		set: func(c *Config, v string) (err error) { c.Retain, err = retention(v); return err }},
	{Name: "audit-retain", Default: "0", remembered: true, Value: "duration", Help: "retention of the audit log, from 1d to 36500d; 0: forever. The store remembers it",
		set: func(c *Config, v string) (err error) { c.AuditRetain, err = auditRetention(v); return err }},

	{Name: "log-level", Default: "info", Value: "level", Help: "minimum log level: debug, info, warn or error",
		set: func(c *Config, v string) (err error) {
			c.LogLevel, err = parse.Choice(v, "debug", "info", "warn", "error")
			return err
		}},
	{Name: "log-format", Value: "format", Help: "log format: json or text; defaults to text on a terminal and json otherwise",
		set: func(c *Config, v string) (err error) { c.LogFormat, err = parse.Choice(v, "json", "text"); return err }},

	{Name: "otlp-endpoint", Value: "url", Help: "OpenTelemetry collector for traces (OTLP/HTTP); a URL with a path is used as given; if not set, the OTEL_EXPORTER_OTLP_* variables apply",
		set: func(c *Config, v string) error { c.OTLPEndpoint = v; _, err := httpURL(v); return err }},
	{Name: "carry-traceparent", Default: "false", Flag: true, Help: "forward the publisher's traceparent and tracestate headers to receivers; use the same value on every node",
		set: func(c *Config, v string) (err error) { c.CarryTraceparent, err = parse.Bool(v); return err }},

	{Name: "notify-command", Value: "command", Help: "program to run when an endpoint is disabled, with a JSON notification on standard input; quotes group arguments, and no shell is used",
		set: func(c *Config, v string) error { c.NotifyCommand = v; _, err := parse.Command(v); return err }},
	{Name: "notify-url", Value: "url", Secret: true, Help: "URL to POST a JSON notification to when an endpoint is disabled; the SSRF guard does not apply",
		set: func(c *Config, v string) error { c.NotifyURL = v; _, err := httpURL(v); return err }},

	{Name: "sources", Value: "file", Help: "YAML file that lists the outbox tables, brokers and inbound webhooks to take events from",
		set: func(c *Config, v string) error { c.SourcesFile = v; return nil }},
	{Name: "outbox", Value: "url", Secret: true, Help: "application database whose table surehook_outbox is drained, as the source named outbox: postgres://…, mysql://… or sqlite:///path. Prefer the environment variable, which keeps the password out of the process list",
		set: func(c *Config, v string) (err error) { c.Outbox, err = source.ParseOutboxTable(v); return err }},
	{Name: "outbox-idle-interval", Default: "280ms", Value: "duration", Help: "time between the polls of an empty outbox table, from 280ms to 24h, and so the longest delay of a row; from 1m on, no connection is kept between polls",
		set: func(c *Config, v string) (err error) {
			c.OutboxIdleInterval, err = duration(v, 280*time.Millisecond, 24*time.Hour)
			return err
		}},

	{Name: "github-webhook-path", Default: "/providers/webhook/github", Value: "path", Help: "path that receives GitHub webhooks when a GitHub webhook secret is set",
		set: func(c *Config, v string) error { c.GitHubWebhookPath = v; return hookPath(v) }},
	{Name: "github-webhook-secret", Secret: true, EnvOnly: true, Help: "secret that enables and verifies GitHub webhooks; during rotation, put the new and old secrets on separate lines",
		set: func(c *Config, v string) error { c.GitHubWebhookSecret = v; return nil }},
	{Name: "github-webhook-secret-file", Value: "file", Help: "file containing the GitHub webhook secret",
		set: func(c *Config, v string) error { c.GitHubWebhookSecretFile = v; return nil }},
	{Name: "github-webhook-tenant", Value: "tenant", Help: "tenant for events from GitHub webhooks; defaults to the platform",
		set: func(c *Config, v string) error { c.GitHubWebhookTenant = v; return tenantName(v) }},
	{Name: "gh-command", Default: "gh", Value: "program", Help: "GitHub CLI executable for the local-gh sentinel provider, which uses its logged-in account; off disables the provider",
		set: func(c *Config, v string) error {
			if c.GHCommand = v; strings.EqualFold(v, "off") {
				c.GHCommand = "off"
			}
			return nil
		}},
	{Name: "gh-every", Default: "1m", Value: "duration", Help: "interval at which local-gh polls a pull request",
		set: func(c *Config, v string) (err error) {
			c.GHEvery, err = duration(v, 10*time.Second, 24*time.Hour)
			return err
		}},

	{Name: "metrics-auth", Default: "open", Value: "mode", Help: "access to /metrics: open (no authentication) or key (an API key with the read permission); metrics name no tenant, endpoint or host",
		set: func(c *Config, v string) (err error) { c.MetricsAuth, err = parse.Choice(v, "open", "key"); return err }},

	{Name: "event-class", Value: "name=type,...", Help: "groups of event types for metric labels, such as inbound=message.received,message.quarantined,money=invoice.*; unlisted types get the class \"other\"",
		set: func(c *Config, v string) (err error) { c.EventClasses, err = eventClasses(v); return err }},

	{Name: "shutdown-grace", Default: "10s", Value: "duration", Help: "time for attempts in flight to finish after SIGTERM; if it is below an endpoint's timeout (15s by default), a slow request is interrupted and sent again; the process exits at most 5s later",
		set: func(c *Config, v string) (err error) {
			c.ShutdownGrace, err = duration(v, 0, 10*time.Minute)
			return err
		}},

	{Name: "master-key", Secret: true, EnvOnly: true, Help: "key that encrypts signing secrets: 32 bytes in base64 or hex, with any older keys on the following lines",
		set: func(c *Config, v string) error { c.MasterKey = v; return nil }},
	{Name: "master-key-file", Value: "file", Help: "file containing the master key; defaults to master.key in the data directory, created at first start",
		set: func(c *Config, v string) error { c.MasterKeyFile = v; return nil }},
	{Name: "master-key-lost", Default: "false", Flag: true, Help: "start with a new master key after losing the old one; nothing is sent to an endpoint until its signing secret is rotated",
		set: func(c *Config, v string) (err error) { c.KeyLost, err = parse.Bool(v); return err }},
	{Name: "admin-key", Secret: true, EnvOnly: true, Help: "initial admin API key, used only at first start; if not set, one is generated, and printed on a terminal or else written to admin.key in the data directory",
		set: func(c *Config, v string) error { c.AdminKey = v; return adminKey(v) }},
}

func init() {
	for i := range table {
		table[i].Env = Prefix + strings.ToUpper(strings.ReplaceAll(table[i].Name, "-", "_"))
	}
}

// items splits a list at commas and white space.
func items(v string) []string {
	return strings.FieldsFunc(v, func(r rune) bool { return r == ',' || parse.IsBlank(r) })
}

// destinationTypes returns an empty list, not nil, for "none".
func destinationTypes(v string) ([]surehook.DestinationType, error) {
	types := []surehook.DestinationType{}
	if strings.EqualFold(parse.Trim(v), "none") {
		return types, nil
	}
	for _, item := range items(v) {
		t := surehook.DestinationType(strings.ToLower(item))
		if !slices.Contains(surehook.DestinationTypes(), t) {
			return nil, fmt.Errorf("%q is not a type of destination; list sqs, s3 and eventbridge, or give none alone", item)
		}
		types = append(types, t)
	}
	return types, nil
}

func hostPort(v string) error {
	_, port, err := net.SplitHostPort(v)
	if err != nil {
		return errors.New("must be host:port, e.g. 127.0.0.1:8080")
	}
	if n, err := strconv.Atoi(port); err != nil || n < 0 || n > 65535 {
		return errors.New("the port must be a number from 0 to 65535")
	}
	return nil
}

func database(v string) error {
	_, err := pgdsn.Parse(v)
	if errors.Is(err, pgdsn.ErrForm) {
		return fmt.Errorf("%w; for SQLite, omit this setting and set data to a directory", err)
	}
	return err
}

// hookPath is where a provider's webhooks are taken: apart from all that the API
// serves, now and later.
func hookPath(v string) error {
	name, ok := strings.CutPrefix(v, "/providers/")
	if !ok || name == "" || path.Clean(v) != v || len(v) > 200 || strings.ContainsFunc(v, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`?#%{}\`, r) }) {
		return errors.New("must be a path below /providers/, such as /providers/webhook/github")
	}
	return nil
}

func userAgent(v string) error {
	if len(v) > 256 || strings.ContainsFunc(v, func(r rune) bool { return r < ' ' || r > '~' }) {
		return errors.New("must be at most 256 printable ASCII characters")
	}
	return nil
}

func tenantName(v string) error {
	if !accept.Printable(v) {
		return errors.New("must be at most 200 printable ASCII characters without spaces")
	}
	return nil
}

func schema(v string) error {
	for i, r := range v {
		if r != '_' && (r < 'a' || r > 'z') && (i == 0 || r < '0' || r > '9') {
			return errors.New("must be lowercase letters, digits and _")
		}
	}
	if v == "" || len(v) > 63 {
		return errors.New("must have 1 to 63 characters")
	}
	return nil
}

func prefixes(v string) ([]netip.Prefix, error) {
	var out []netip.Prefix
	for _, item := range items(v) {
		p, err := netip.ParsePrefix(item)
		if err != nil {
			a, aerr := netip.ParseAddr(item)
			if aerr != nil {
				return nil, fmt.Errorf("%q is neither a network (127.0.0.0/8) nor an address", item)
			}
			p = netip.PrefixFrom(a, a.BitLen())
		}
		out = append(out, p)
	}
	return out, nil
}

func httpURL(v string) (*url.URL, error) {
	u, err := url.Parse(v)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, errors.New("must be an http:// or https:// URL")
	}
	return u, nil
}

// issuer is a provider's name for itself, which it is found under.
func issuer(v string) error {
	u, err := httpURL(v)
	switch {
	case err != nil:
		return err
	case u.RawQuery != "" || u.Fragment != "" || u.User != nil:
		return errors.New("must be the provider's exact issuer URL, such as https://login.example.com")
	case u.Scheme != "https" && u.Hostname() != "localhost" && u.Hostname() != "127.0.0.1":
		return errors.New("must use https, except on localhost")
	}
	return nil
}

func oidcRules(v string) ([]signin.LoginRule, error) {
	var out []signin.LoginRule
	for _, text := range strings.FieldsFunc(v, func(r rune) bool { return r == ',' || r == '\n' }) { // a group's name may hold blanks
		r, err := signin.ParseLoginRule(strings.TrimSpace(text))
		if err != nil {
			return nil, err
		}
		out = append(out, r)
	}
	return out, nil
}

func colour(v string) error {
	if _, err := strconv.ParseUint(strings.TrimPrefix(v, "#"), 16, 32); err != nil || len(v) != 7 || v[0] != '#' {
		return errors.New("must be a color such as #1d4ed8")
	}
	return nil
}

// origins refuses what would let more than these pages in, or break the header that
// they are written into.
func origins(list []string) error {
	for _, o := range list {
		u, err := url.Parse(o)
		if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Scheme+"://"+u.Host != o || u.Hostname() == "" || strings.ContainsAny(o, "*;'\"") {
			return fmt.Errorf("%q must be an origin such as https://app.example.com", o)
		}
	}
	return nil
}

func number(v string, low, high int) (int, error) {
	n, err := strconv.Atoi(v)
	if err != nil || n < low || n > high {
		return 0, fmt.Errorf("must be a number from %d to %d", low, high)
	}
	return n, nil
}

// ParseConcurrency parses a concurrency cap, or "adaptive", for which it returns 0.
func ParseConcurrency(v string) (int, error) {
	if strings.EqualFold(v, "adaptive") {
		return 0, nil
	}
	n, err := number(v, 1, 256)
	if err != nil {
		return 0, fmt.Errorf("%w, or adaptive", err)
	}
	return n, nil
}

func webhooks(v string) (int, error) {
	if v == "-1" {
		return -1, nil
	}
	n, err := number(v, 1, 1_000_000)
	if err != nil {
		return 0, errors.New("must be a number from 1 to 1000000, or -1")
	}
	return n, nil
}

func inboxEvents(v string) (int, error) {
	if v == "-1" {
		return -1, nil
	}
	n, err := number(v, 100, 10_000_000)
	if err != nil {
		return 0, errors.New("must be a number from 100 to 10000000, or -1")
	}
	return n, nil
}

// rangeError states the values that a setting accepts. Load adds its default as an example.
type rangeError string

func (e rangeError) Error() string { return string(e) }

func size(v string, low, high int64) (int64, error) {
	n, err := parse.Size(v)
	if errors.Is(err, parse.ErrSize) || err == nil && (n < low || n > high) {
		return 0, rangeError("must be a size from " + parse.FormatSize(low) + " to " + parse.FormatSize(high))
	}
	return n, err
}

func duration(v string, low, high time.Duration) (time.Duration, error) {
	d, err := parse.Duration(v)
	if errors.Is(err, parse.ErrDuration) || err == nil && (d < low || d > high) {
		return 0, rangeError("must be a duration from " + parse.FormatDuration(low) + " to " + parse.FormatDuration(high))
	}
	return d, err
}

// forever is a retention period of 0, which the engine would take for an omission.
const forever = -1

func retention(v string) (time.Duration, error) {
	d, err := duration(v, 0, 100*365*24*time.Hour)
	if _, outside := errors.AsType[rangeError](err); outside || d != 0 && d < 48*time.Hour {
		return 0, errors.New("must be from 48h (retries take up to 28 hours) to 36500d, such as 30d, or 0 to keep events forever")
	}
	return cmp.Or(d, forever), err
}

func auditRetention(v string) (time.Duration, error) {
	d, err := duration(v, 0, 100*365*24*time.Hour)
	_, outside := errors.AsType[rangeError](err)
	tooShort := d != 0 && d < 24*time.Hour
	if outside || tooShort {
		return 0, errors.New("must be from 1d to 36500d, such as 400d, or 0 to keep the audit log forever")
	}
	return cmp.Or(d, forever), err
}

func textFields(names []string) error {
	_, err := accept.NewTexts(names, accept.DefaultText)
	return err
}

func adminKey(v string) error {
	if len(v) < 16 {
		return errors.New("must have 16 or more printable characters")
	}
	for _, r := range v {
		if r <= ' ' || r > '~' {
			return errors.New("must contain only printable ASCII characters, without spaces")
		}
	}
	return nil
}
