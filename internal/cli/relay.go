package cli

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	relayconfig "github.com/surehook/surehook/internal/relay/config"
	"github.com/surehook/surehook/store/postgres"
)

// relayDefaults are the settings that a relay has, with those defaults that are
// its own.
var relayDefaults = map[string]string{"listen": "127.0.0.1:9464", "data": "surehook-relay", "database": "", "database-schema": "surehook_relay", "database-conns": "",
	"database-listen": "", "database-lease": "", "database-wait": "", "egress-proxy": "", "egress-proxy-cert": "", "egress-proxy-key": "",
	"ca-file": "", "client-cert": "", "client-key": "", "max-in-flight": "", "memory": "", "sync": "",
	"default-concurrency": "", "retain": "168h", "log-level": "", "log-format": "", "otlp-endpoint": "", "shutdown-grace": "", "master-key-file": "", "master-key-lost": ""}

// The environment variables of the original relay.
const (
	relayConfigEnv = "PURPLE_WOLF_RELAY_CONFIG"
	relayAddrEnv   = "PURPLE_WOLF_RELAY_ADMIN_ADDR"
)

// relayAddressFile, in the data directory, has the address of a running relay. A container's
// health check shares the relay's environment, but not its flags.
const relayAddressFile = "relay.address"

func (c *cmd) relayCmd() *cobra.Command {
	var file, adminAddr, sample string
	var check bool
	relay := &cobra.Command{
		Use:   "relay",
		Short: "Relay purple-wolf firewall audit logs to subscribers",
		Long: `Read purple-wolf audit logs and send each event, signed, to the subscribers whose
filters match. The configuration file has the same format as purple-wolf-relay's.

Events are stored before the log position advances, so they survive a crash. To see
failed deliveries, run:

  surehook dead-letters list --subscriber ID

The configuration is reloaded when the file changes, or on SIGHUP.`,
		Example: "  surehook relay --config relay.yaml --validate-only\n  surehook relay --config relay.yaml --check traefik.log\n  surehook relay --config relay.yaml --data /var/lib/surehook-relay\n  tail -F traefik.log | surehook relay --config relay.yaml",
		Args:    exactly(),
		RunE: func(cc *cobra.Command, _ []string) error {
			file = cmp.Or(file, c.env.getenv(relayConfigEnv))
			sampled := cc.Flags().Changed("check")
			if file == "" && sampled {
				return c.relayCheck(cc.Context(), sample, &relayconfig.Config{})
			}
			if file == "" {
				return fail(exitUsage, "surehook relay --config relay.yaml", "--config is required")
			}
			var secretNames []string
			parsed, err := relayconfig.Load(file, func(name string) (string, bool) {
				secretNames = append(secretNames, name)
				return c.env.lookup(name)
			})
			if err != nil {
				return fail(exitUsage, "nothing was started", "%w", err)
			}
			for _, w := range parsed.Warnings {
				c.say("%s line %d: %s %s", file, w.Line, w.Path, w.Message)
			}
			if check {
				return c.relayIsValid(file, parsed)
			}
			if sampled {
				return c.relayCheck(cc.Context(), sample, parsed)
			}
			cfg, err := c.relaySettings(cc, adminAddr, secretNames)
			if err != nil {
				return fail(exitUsage, "see surehook relay --help", "%w", err)
			}
			return c.relay(cc, cfg, parsed)
		},
	}
	relay.Flags().StringVarP(&file, "config", "c", "", "relay configuration file, YAML or JSON (required, except with --check) ["+relayConfigEnv+"]")
	relay.Flags().StringVar(&adminAddr, "admin-addr", "", "alias for --listen ["+relayAddrEnv+"]")
	relay.Flags().BoolVar(&check, "validate-only", false, "validate the configuration and exit with 0 if it is valid, or 2 if not")
	relay.Flags().StringVar(&sample, "check", "", "count the audit lines in a log `file` (- for standard input) and who would get them; sends nothing, and exits with 1 if there are none")
	config.AddFlags(relay.Flags(), relayDefaults)
	offer(relay, "sync", "full", "normal")
	offer(relay, "log-level", "debug", "info", "warn", "error")
	offer(relay, "log-format", "json", "text")
	relay.MarkFlagsMutuallyExclusive("admin-addr", "listen")
	relay.MarkFlagsMutuallyExclusive("check", "validate-only")
	relay.Flags().SortFlags = false
	return relay
}

// relaySettings loads the settings of the process. secretNames are the variables that
// the relay's file refers to, which must not be reported as unknown.
func (c *cmd) relaySettings(cc *cobra.Command, adminAddr string, secretNames []string) (config.Config, error) {
	from := "--admin-addr"
	if adminAddr == "" && !cc.Flags().Changed("listen") && c.env.getenv("SUREHOOK_LISTEN") == "" {
		from, adminAddr = relayAddrEnv, c.env.getenv(relayAddrEnv)
	}
	if adminAddr != "" {
		if err := cc.Flags().Set("listen", adminAddr); err != nil {
			return config.Config{}, err
		}
	}
	cfg, err := config.Load(config.Source{Environ: c.env.Environ, Flags: cc.Flags(), Defaults: relayDefaults, Warn: c.warn, OtherVariables: secretNames})
	problems, _ := errors.AsType[config.Problems](err)
	for i := range problems {
		if problems[i].Option == "listen" && adminAddr != "" {
			problems[i].From = from
		}
	}
	return cfg, err
}

func (c *cmd) relayIsValid(file string, r *relayconfig.Config) error {
	if c.json {
		return c.out.value(map[string]any{"valid": true, "sources": len(r.Sources), "subscribers": len(r.Subscribers), "enrichments": len(r.Enrichments)})
	}
	c.out.line("%s is valid: %s, %s, %s", file, plural(len(r.Sources), "source", "sources"), plural(len(r.Enrichments), "enrichment", "enrichments"),
		plural(len(r.Subscribers), "subscriber", "subscribers"))
	return nil
}

func (c *cmd) relay(cc *cobra.Command, cfg config.Config, parsed *relayconfig.Config) error {
	where := cfg.Data
	if cfg.Database != "" {
		place, err := postgres.Address(cfg.Database, postgres.Options{Schema: cfg.DatabaseSchema})
		if err != nil {
			return err
		}
		where = "PostgreSQL at " + place
	}
	opt := app.Options{Version: c.version, Log: c.env.Stderr, Text: c.env.StderrTerminal, Notice: func(line string) { c.say("%s", line) },
		Environ: func() []string { return c.env.Environ }, Relay: &app.Relay{Config: parsed, Env: c.env.lookup, Stdin: c.env.Stdin}}
	addressFile := filepath.Join(cfg.Data, relayAddressFile)
	recorded := false
	err := app.Run(cc.Context(), cfg, opt, func(a *app.App) {
		// A failure is no error, because a relay on PostgreSQL needs no data directory.
		recorded = os.WriteFile(addressFile, []byte(a.Addr.String()), 0o600) == nil
		c.say("surehook relay %s listens on http://%s, data in %s", c.version, a.Addr, where)
	})
	if recorded {
		_ = os.Remove(addressFile) // nothing listens at a leftover address
	}
	if _, bad := errors.AsType[*relayconfig.Problems](err); bad {
		return fail(exitUsage, "", "%w", err)
	}
	return err
}
