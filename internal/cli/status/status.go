// Package status has the commands that say whether Surehook is healthy, and that pause and resume it.
package status

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// timeout leaves a server time to find that its database hangs.
const timeout = 30 * time.Second

// Cmd returns the status command.
func Cmd(c *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Say whether Surehook is healthy, and what needs attention",
		Long: `Say whether Surehook is healthy, and list each problem with its remedy. Then show the
delay from publishing to delivery, the backlog, the sources and the nodes. Failing
receivers are listed apart, and do not make Surehook unhealthy. A tenant's key sees only
that tenant's endpoints and deliveries.

The exit code is 0 if Surehook is healthy, 1 if it is not or is paused, and 5 if the server
does not respond within 30 s.`,
		Example: "  surehook status\n  surehook status --json",
		Args:    kit.Exactly(),
		RunE:    c.Through(func(ctx context.Context, api *client.Client, _ []string) error { return run(ctx, c, api) }),
	}
}

func run(ctx context.Context, c *kit.CLI, api *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	status, err := api.Status(ctx)
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Status == http.StatusNotFound {
		return explainNotFound(c, err)
	}
	if err != nil {
		return err
	}
	if c.JSON {
		err = c.Out.Value(status)
	} else {
		err = report(c.Out, status)
	}
	if err == nil && !status.Healthy {
		return kit.ErrSilent
	}
	return err
}

// explainNotFound adds a hint, unless the server's URL is visibly wrong.
func explainNotFound(c *kit.CLI, err error) error {
	err = c.Explain(err)
	if e, ok := errors.AsType[*kit.ExitError](err); ok && e.Hint == "" {
		e.Hint = "check that the URL is the API's, and not a separate console's; for an older server or a node without the API, use surehook healthcheck"
	}
	return err
}
