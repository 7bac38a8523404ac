package operator

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/store/postgres"
)

// ServeCmd returns the serve command.
func ServeCmd(c *kit.CLI) *cobra.Command {
	var file string
	var docs bool
	serve := &cobra.Command{
		Use:   "serve",
		Short: "Run a server: the API, the web console and the delivery workers",
		Long: `Run the REST API, the web console and the delivery workers. The first start prints an
admin API key. No flag is required: by default, the store is SQLite in ./surehook-data.

To publish from an outbox table, create it in your application's database with the SQL from
surehook outbox schema, and pass that database to --outbox. It may be the same as --database.

Flags take precedence over environment variables (shown in brackets), which take
precedence over the YAML file. The file uses flag names as keys.

On SIGTERM or SIGINT, the server finishes attempts in flight and exits with 0. A second
signal cancels them, and they are retried after a restart. SIGHUP reloads TLS files.`,
		Example: `  surehook serve
  surehook serve --allow-networks 127.0.0.0/8    # deliver to this machine
  surehook serve --data /var/lib/surehook --listen 0.0.0.0:8080

  # On PostgreSQL, with an outbox table in the application's database:
  surehook outbox schema postgres | psql postgres://user@host/app
  surehook serve --database postgres://user@host/surehook \
    --outbox postgres://user@host/app`,
		Args: kit.Exactly(),
		RunE: func(cc *cobra.Command, _ []string) error {
			if docs {
				return settings(c)
			}
			if file == "" {
				file = c.Env.Getenv("SUREHOOK_CONFIG")
			}
			cfg, err := config.Load(config.Source{File: file, Environ: c.Env.Environ, Flags: cc.Flags(), Warn: c.Warn, ReadSources: true})
			if err == nil {
				err = app.CheckNotifyCommand(cfg)
			}
			if err != nil {
				return kit.Fail(kit.ExitUsage, "see surehook serve --help", "%w", err)
			}
			return runServer(c, cc, cfg)
		},
	}
	config.AddFlags(serve.Flags(), nil)
	serve.Flags().StringVar(&file, "config", "", "YAML configuration file [SUREHOOK_CONFIG]")
	serve.Flags().BoolVar(&docs, "print-settings", false, "print all settings as a Markdown table (or JSON lines with --json) and exit")
	kit.Offer(serve, "sync", "full", "normal")
	kit.Offer(serve, "log-level", "debug", "info", "warn", "error")
	kit.Offer(serve, "log-format", "json", "text")
	kit.Offer(serve, "metrics-auth", "open", "key")
	c.GroupFlags(serve, "listen data database outbox allow-networks public-url config", kit.SettingGroups()...)
	return serve
}

// settings prints what a server can be told.
func settings(c *kit.CLI) error {
	if !c.JSON {
		_, err := fmt.Fprint(c.Env.Stdout, config.Markdown())
		return err
	}
	for _, o := range config.Options() {
		flag := "--" + o.Name
		if o.EnvOnly {
			flag = ""
		}
		err := c.Out.Value(struct {
			Flag    string `json:"flag,omitempty"`
			Env     string `json:"env"`
			Default string `json:"default,omitempty"`
			Help    string `json:"help"`
		}{flag, o.Env, o.Default, o.Help})
		if err != nil {
			return err
		}
	}
	return nil
}

func runServer(c *kit.CLI, cc *cobra.Command, cfg config.Config) error {
	say := func(line string) { c.Say("%s", line) }
	if len(cfg.AllowNetworks) > 0 {
		parts := make([]string, len(cfg.AllowNetworks))
		for i, p := range cfg.AllowNetworks {
			parts[i] = p.String()
		}
		say("With --allow-networks, any tenant's deliveries may reach " + strings.Join(parts, ", ") + ". In production, allow only addresses that you need.")
	}
	if len(cfg.PortalFrames) > 0 && (cfg.PublicURL == nil || cfg.PublicURL.Scheme != "https") {
		say("--portal-frames: an embedded portal requires HTTPS, except on localhost. For production, set --public-url to the portal's https:// URL.")
	}
	opt := app.Options{Version: c.Version, Log: c.Env.Stderr, Text: c.Env.StderrTerminal, Terminal: c.Env.StderrTerminal, Notice: say,
		Environ: func() []string { return c.Env.Environ }}
	where := cfg.Data
	if cfg.Database != "" {
		place, err := postgres.Address(cfg.Database, postgres.Options{Schema: cfg.DatabaseSchema})
		if err != nil {
			return err
		}
		where = "PostgreSQL at " + place
	}
	scheme := "http://"
	if cfg.TLSCert != "" {
		scheme = "https://"
	}
	return app.Run(cc.Context(), cfg, opt, func(a *app.App) {
		say("surehook " + c.Version + " listens on " + scheme + a.Addr.String() + ", data in " + where)
		if a.ConsoleAddr != nil {
			say("console: " + scheme + localAddress(a.ConsoleAddr.String()) + cfg.PathPrefix() + "/console/")
		}
	})
}
