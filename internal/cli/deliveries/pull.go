package deliveries

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/rawjson"
)

const (
	pullWait  = 30 * time.Second // of one request
	pullAgain = 2 * time.Second  // after the server couldn't be reached
)

// pullFlags say what pull does.
type pullFlags struct {
	endpoint string // the argument, unless it is a session
	session  bool
	tenant   string
	follow   bool
	noAck    bool
	limit    int
}

// PullCmd returns the pull command.
func PullCmd(c *kit.CLI) *cobra.Command {
	var f pullFlags
	cc := &cobra.Command{
		Use:   "pull ENDPOINT",
		Short: "Print and acknowledge the events in an inbox",
		Long: `Print the events in a pull endpoint's inbox, or with --session in a session's inbox, in
order of arrival. Events are acknowledged after they are printed, unless --no-ack is
set. After an interruption, the next run repeats at most one page.

Each line shows the event's ID, type and body. --json prints the whole item.
--follow waits for new events and reconnects if the server is unavailable.`,
		Example: "  surehook endpoints create --pull --tenant acme --type 'order.*'\n  surehook pull whk_01… --follow --json",
		Args:    kit.Exactly("ENDPOINT"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			if f.tenant != "" && !f.session {
				return kit.Usage("--tenant requires --session")
			}
			in := client.WebhookInbox(args[0])
			if f.session {
				in = client.SessionInbox(args[0], f.tenant)
			} else {
				f.endpoint = args[0]
			}
			return pull(ctx, c, api, in, f)
		}),
	}
	fl := cc.Flags()
	fl.BoolVar(&f.session, "session", false, "treat the argument as a session ID; the first pull opens the session")
	fl.StringVar(&f.tenant, "tenant", "", "with --session: the session's tenant, if the API key has none")
	fl.BoolVar(&f.follow, "follow", false, "keep waiting for new events")
	fl.BoolVar(&f.noAck, "no-ack", false, "leave events in the inbox")
	fl.IntVar(&f.limit, "limit", 0, "maximum number of events; 0 for all")
	return cc
}

// pull prints page after page. Asking for the next one acknowledges the last.
func pull(ctx context.Context, c *kit.CLI, api *client.Client, in client.Inbox, f pullFlags) error {
	var next string
	printed := 0
	for {
		req := client.PullInput{From: next}
		if f.follow {
			req.Wait = pullWait
		}
		if f.limit > 0 {
			req.Limit = min(f.limit-printed, 100)
		}
		page, err := api.Pull(ctx, in, req)
		if again, gap := shouldPullAgain(ctx, c, err, f.follow); again {
			if gap != "" {
				next = gap
			}
			continue
		}
		if ctx.Err() != nil {
			return nil //nolint:nilerr // it was told to stop
		}
		if err != nil {
			return err
		}
		for _, it := range page.Items {
			if err := printPulled(c, it); err != nil {
				return err
			}
		}
		printed += len(page.Items)
		if next = page.Next; len(page.Items) > 0 && !f.noAck {
			// What is printed is acknowledged, also when a signal came meanwhile.
			if _, err := api.Ack(context.WithoutCancel(ctx), in, next); err != nil {
				return err
			}
		}
		if (f.limit > 0 && printed >= f.limit) || (!page.More && !f.follow) {
			if printed == 0 && !c.JSON {
				c.Hint("%s", explainNoEvents(ctx, api, f.endpoint))
			}
			if page.More {
				c.Say(kit.MoreRows)
			}
			return nil
		}
	}
}

// explainNoEvents says why a pull returned nothing. endpoint is empty for a session's inbox.
func explainNoEvents(ctx context.Context, api *client.Client, endpoint string) string {
	const empty = "The inbox is empty. Use --follow to wait for events."
	if endpoint == "" {
		return empty
	}
	w, err := api.Webhook(ctx, endpoint)
	switch {
	case err != nil: // a key that pulls may lack the read permission
		return "The inbox is empty, or its endpoint is paused. Use --follow to wait for events."
	case w.Paused:
		return "The endpoint is paused, so its events stay in the inbox. Resume it with: surehook endpoints resume " + endpoint
	}
	return empty
}

// shouldPullAgain tells whether a pull that failed is to be made again, and from where.
func shouldPullAgain(ctx context.Context, c *kit.CLI, err error, follow bool) (again bool, from string) {
	p, answered := errors.AsType[*client.Problem](err)
	switch {
	case err == nil || ctx.Err() != nil:
		return false, ""
	case answered && p.Code == "cursor_expired" && p.Details.NextCursor != "":
		c.Say("%s", p.Detail) // told, and gone on
		return true, p.Details.NextCursor
	case answered && p.Status != 503 && p.Status != 429 || !follow:
		return false, ""
	}
	c.Say("%s; retrying", err)
	select {
	case <-ctx.Done():
		return false, ""
	case <-time.After(pullAgain):
		return true, ""
	}
}

func printPulled(c *kit.CLI, it client.Pulled) error {
	if c.JSON {
		var line bytes.Buffer
		if err := rawjson.Encode(&line, &it, &it.Body); err != nil {
			return err
		}
		_, err := io.WriteString(c.Out.W, c.Out.JSONText(line.Bytes()))
		return err
	}
	c.Out.Line("%s %s %s", it.ID, it.Type, kit.Verbatim(strings.NewReplacer("\n", " ", "\r", " ").Replace(c.Out.JSONText(it.Body))))
	return nil
}
