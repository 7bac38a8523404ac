package cli

import (
	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/core/event/accept"
)

func (c *cmd) emailCmd() *cobra.Command {
	email := &cobra.Command{Use: "email", Short: "Check the settings for email to endpoint owners", RunE: group}
	test := &cobra.Command{
		Use:   "test ADDRESS",
		Short: "Send a test message",
		Long: `Send a test message through the SMTP server, with the same flags, variables and
configuration file as serve. It needs no running server and no database.`,
		Example: "  surehook email test ops@example.com --config surehook.yaml",
		Args:    exactly("ADDRESS"),
	}
	load := c.serverFlags(test, "smtp-url", "smtp-password-file", "smtp-from", "ca-file", "portal-name")
	test.RunE = func(cc *cobra.Command, args []string) error {
		if !accept.Email(args[0]) {
			return usage("ADDRESS " + accept.EmailRule)
		}
		cfg, err := load()
		if err != nil {
			return fail(exitUsage, "", "%w", err)
		}
		if cfg.SMTP == nil {
			return usage("set --smtp-url and --smtp-from, or give the server's --config")
		}
		sender, err := app.EmailSender(cfg)
		if err != nil {
			return fail(exitUsage, "", "%w", err)
		}
		if err := sender.SendTest(cc.Context(), args[0]); err != nil {
			return err
		}
		return c.did(args[0], "accepted by the SMTP server")
	}
	email.AddCommand(test)
	return email
}
