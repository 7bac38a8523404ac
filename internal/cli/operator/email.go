package operator

import (
	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/event/accept"
)

// EmailCmd returns the email command.
func EmailCmd(c *kit.CLI) *cobra.Command {
	email := &cobra.Command{Use: "email", Short: "Check the settings for email to endpoint owners", RunE: kit.Group}
	test := &cobra.Command{
		Use:   "test ADDRESS",
		Short: "Send a test message",
		Long: `Send a test message through the SMTP server, with the same flags, variables and
configuration file as serve. It needs no running server and no database.`,
		Example: "  surehook email test ops@example.com --config surehook.yaml",
		Args:    kit.Exactly("ADDRESS"),
	}
	load := serverFlags(c, test, "smtp-url", "smtp-password-file", "smtp-from", "ca-file", "portal-name")
	test.RunE = func(cc *cobra.Command, args []string) error {
		if !accept.Email(args[0]) {
			return kit.Usage("ADDRESS " + accept.EmailRule)
		}
		cfg, err := load()
		if err != nil {
			return kit.Fail(kit.ExitUsage, "", "%w", err)
		}
		if cfg.SMTP == nil {
			return kit.Usage("set --smtp-url and --smtp-from, or give the server's --config")
		}
		sender, err := app.EmailSender(cfg)
		if err != nil {
			return kit.Fail(kit.ExitUsage, "", "%w", err)
		}
		if err := sender.SendTest(cc.Context(), args[0]); err != nil {
			return err
		}
		return c.Did(args[0], "accepted by the SMTP server")
	}
	email.AddCommand(test)
	return email
}
