package relay

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/config"
	relayconfig "github.com/surehook/surehook/internal/relay/config"
	"github.com/surehook/surehook/store/postgres"
)

// relayDefaults are the settings that a relay has, with those defaults that are
// its own.
var relayDefaults = map[string]string{"listen": "127.0.0.1:9464", "data": "surehook-relay", "database": "", "database-schema": "surehook_relay", "database-conns": "",
	"database-listen": "", "database-lease": "", "database-wait": "", "egress-proxy": "", "egress-proxy-cert": "", "egress-proxy-key": "",
	"ca-file": "", "client-cert": "", "client-key": "", "max-in-flight": "", "memory": "", "sync": "",
	"default-concurrency": "", "retain": fmt.Sprintf("%.0fh", app.RelayRetain.Hours()), "log-level": "", "log-format": "", "otlp-endpoint": "", "shutdown-grace": "", "master-key-file": "", "master-key-lost": ""}

// The environment variables of the original relay.
const (
	relayConfigEnv = "PURPLE_WOLF_RELAY_CONFIG"
	relayAddrEnv   = "PURPLE_WOLF_RELAY_ADMIN_ADDR"
)

// AddressFile is the file in the data directory that has the address of a running relay. A
// container's health check shares the relay's environment, but not its flags.
const AddressFile = "relay.address"

// Cmd returns the relay command.
func Cmd(c *kit.CLI) *cobra.Command {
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
		Args:    kit.Exactly(),
		RunE: func(cc *cobra.Command, _ []string) error {
			file = cmp.Or(file, c.Env.Getenv(relayConfigEnv))
			sampled := cc.Flags().Changed("check")
			if file == "" && sampled {
				return relayCheck(cc.Context(), c, sample, &relayconfig.Config{})
			}
			if file == "" {
				return kit.Fail(kit.ExitUsage, "surehook relay --config relay.yaml", "--config is required")
			}
			var secretNames []string
			parsed, err := relayconfig.Load(file, func(name string) (string, bool) {
				secretNames = append(secretNames, name)
				return c.Env.Lookup(name)
			})
			if err != nil {
				return kit.Fail(kit.ExitUsage, "nothing was started", "%w", err)
			}
			for _, w := range parsed.Warnings {
				c.Say("%s line %d: %s %s", file, w.Line, w.Path, w.Message)
			}
			if check {
				return relayIsValid(c, file, parsed)
			}
			if sampled {
				return relayCheck(cc.Context(), c, sample, parsed)
			}
			cfg, err := relaySettings(c, cc, adminAddr, secretNames)
			if err != nil {
				return kit.Fail(kit.ExitUsage, "see surehook relay --help", "%w", err)
			}
			return runRelay(c, cc, cfg, parsed)
		},
	}
	relay.Flags().StringVarP(&file, "config", "c", "", "relay configuration file, YAML or JSON (required, except with --check) ["+relayConfigEnv+"]")
	relay.Flags().StringVar(&adminAddr, "admin-addr", "", "alias for --listen ["+relayAddrEnv+"]")
	relay.Flags().BoolVar(&check, "validate-only", false, "validate the configuration and exit with 0 if it is valid, or 2 if not")
	relay.Flags().StringVar(&sample, "check", "", "count the audit lines in a log `file` (- for standard input) and who would get them; sends nothing, and exits with 1 if there are none or the log is forgeable")
	config.AddFlags(relay.Flags(), relayDefaults)
	kit.Offer(relay, "sync", "full", "normal")
	kit.Offer(relay, "log-level", "debug", "info", "warn", "error")
	kit.Offer(relay, "log-format", "json", "text")
	relay.MarkFlagsMutuallyExclusive("admin-addr", "listen")
	relay.MarkFlagsMutuallyExclusive("check", "validate-only")
	c.GroupFlags(relay, "config validate-only check listen data database", kit.SettingGroups()...)
	return relay
}

// relaySettings loads the settings of the process. secretNames are the variables that
// the relay's file refers to, which must not be reported as unknown.
func relaySettings(c *kit.CLI, cc *cobra.Command, adminAddr string, secretNames []string) (config.Config, error) {
	from := "--admin-addr"
	if adminAddr == "" && !cc.Flags().Changed("listen") && c.Env.Getenv("SUREHOOK_LISTEN") == "" {
		from, adminAddr = relayAddrEnv, c.Env.Getenv(relayAddrEnv)
	}
	if adminAddr != "" {
		if err := cc.Flags().Set("listen", adminAddr); err != nil {
			return config.Config{}, err
		}
	}
	cfg, err := config.Load(config.Source{Environ: c.Env.Environ, Flags: cc.Flags(), Defaults: relayDefaults, Warn: c.Warn, OtherVariables: secretNames})
	problems, _ := errors.AsType[config.Problems](err)
	for i := range problems {
		if problems[i].Option == "listen" && adminAddr != "" {
			problems[i].From = from
		}
	}
	return cfg, err
}

func relayIsValid(c *kit.CLI, file string, r *relayconfig.Config) error {
	if c.JSON {
		return c.Out.Value(map[string]any{"valid": true, "sources": len(r.Sources), "subscribers": len(r.Subscribers), "enrichments": len(r.Enrichments)})
	}
	c.Out.Line("%s is valid: %s, %s, %s", file, kit.Plural(len(r.Sources), "source", "sources"), kit.Plural(len(r.Enrichments), "enrichment", "enrichments"),
		kit.Plural(len(r.Subscribers), "subscriber", "subscribers"))
	return nil
}

func runRelay(c *kit.CLI, cc *cobra.Command, cfg config.Config, parsed *relayconfig.Config) error {
	where := cfg.Data
	if cfg.Database != "" {
		place, err := postgres.Address(cfg.Database, postgres.Options{Schema: cfg.DatabaseSchema})
		if err != nil {
			return err
		}
		where = "PostgreSQL at " + place
	}
	opt := app.Options{Version: c.Version, Log: c.Env.Stderr, Text: c.Env.StderrTerminal, Notice: func(line string) { c.Say("%s", line) },
		Environ: func() []string { return c.Env.Environ }, Relay: &app.Relay{Config: parsed, Env: c.Env.Lookup, Stdin: c.Env.Stdin}}
	addressFile := filepath.Join(cfg.Data, AddressFile)
	recorded := false
	err := app.Run(cc.Context(), cfg, opt, func(a *app.App) {
		// A failure is no error, because a relay on PostgreSQL needs no data directory.
		recorded = os.WriteFile(addressFile, []byte(a.Addr.String()), 0o600) == nil
		c.Say("surehook relay %s listens on http://%s, data in %s", c.Version, a.Addr, where)
	})
	if recorded {
		_ = os.Remove(addressFile) // nothing listens at a leftover address
	}
	if _, bad := errors.AsType[*relayconfig.Problems](err); bad {
		return kit.Fail(kit.ExitUsage, "", "%w", err)
	}
	return err
}
