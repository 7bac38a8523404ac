package sources

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/parse"
)

// bodyColumn is the width of a refused message in a table, in characters.
const bodyColumn = 60

// Cmd returns the sources command.
func Cmd(c *kit.CLI) *cobra.Command {
	sources := &cobra.Command{Use: "sources", Short: "Monitor and test outbox tables, brokers and inbound webhooks", RunE: kit.Group}
	all := &cobra.Command{
		Use:   "list",
		Short: "List sources with their state, counts and lag",
		Long:  "List the sources of all nodes with their state, counts, lag and last error. Requires a\nplatform key.",
		Args:  kit.Exactly(),
		RunE: c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
			items, err := api.Sources(ctx)
			if err != nil {
				return err
			}
			return kit.List(c, kit.Each(items), kit.Listing[client.Source]{None: "no sources; start the server with --outbox URL or --sources FILE", Row: sourceRow,
				Fit:  kit.Fit{Below: "NOTES", Omit: []string{"SKIPPED", "DUPLICATE", "TYPE"}},
				Head: []string{"NAME", "TYPE", "STATE", "ACCEPTED", "DUPLICATE", "REFUSED", "SKIPPED", "LAG", "LAST MESSAGE", "NOTES"}})
		}),
	}
	sources.AddCommand(all, sourceRefusalsCmd(c), sourcePreviewCmd(c), sourceReprocessCmd(c), sourceDiscardCmd(c), sourceTakeOverCmd(c), sourceRetireCmd(c))
	return sources
}

func sourceTakeOverCmd(c *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "take-over NAME",
		Short: "Read an outbox table that another installation has read",
		Long: `Make this installation the reader of an outbox source's table, although it has seen another
installation read it. Remove the source from that installation first, or each gets only some
of the events. The source starts shortly, once the store has an endpoint. Requires an admin key.`,
		Example: "  surehook sources take-over outbox",
		Args:    kit.Exactly("NAME"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			if err := api.TakeOverSource(ctx, args[0]); err != nil {
				return err
			}
			if err := c.Did(args[0], "taken over"); err != nil {
				return err
			}
			c.Hint("The source starts shortly, once the store has an endpoint. To check it, run: surehook sources list")
			return nil
		}),
	}
}

func sourceRetireCmd(c *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "retire NAME",
		Short: "Remove a source that no node runs from the list",
		Long: `Remove a source that no node runs from the list, with its counts. An outbox source that no node
runs is a problem until you retire it. Its table is not changed, so check first that no rows
wait there. The source returns if a node runs it again. Requires an admin key.`,
		Example: "  surehook sources retire outbox",
		Args:    kit.Exactly("NAME"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			if err := api.RetireSource(ctx, args[0]); err != nil {
				return err
			}
			return c.Did(args[0], "retired")
		}),
	}
}

func sourceRow(s client.Source) []kit.Cell {
	status := kit.Cell{Text: s.State, Colour: kit.Red}
	switch s.State {
	case "running":
		status.Colour = kit.Green
	case "connecting", "stopped":
		status.Colour = kit.Yellow
	}
	lag := kit.Cell{Text: "–", Right: true}
	if s.Lag != nil {
		lag = kit.Count(*s.Lag)
	}
	return []kit.Cell{kit.Text(s.Name), kit.Text(s.Type), status, kit.Count(s.Accepted), kit.Count(s.Duplicate), kit.Count(s.Refused), kit.Count(s.Skipped),
		lag, kit.Stamp(s.LastMessageAt), kit.Optional(kit.Printable(sourceNotes(s)))}
}

func sourceNotes(s client.Source) string {
	var notes []string
	if s.LagSeconds != nil && *s.LagSeconds > 0 {
		notes = append(notes, "the first row has waited "+parse.FormatDuration(time.Duration(*s.LagSeconds)*time.Second))
	}
	if s.RefusedRows != nil && *s.RefusedRows > 0 {
		notes = append(notes, fmt.Sprintf("refused rows in the table: %d", *s.RefusedRows))
	}
	if s.Warning != nil {
		notes = append(notes, *s.Warning)
	}
	if s.LastError != nil {
		notes = append(notes, "last error at "+kit.Moment(kit.Deref(s.LastErrorAt))+": "+*s.LastError)
	}
	return strings.Join(notes, "; ")
}

func sourceRefusalsCmd(c *kit.CLI) *cobra.Command {
	var limit int
	refusals := &cobra.Command{
		Use:   "refusals NAME",
		Short: "List a source's refused messages, newest first",
		Long: `List the messages that could not become events, newest first. Requires a platform key,
with the admin permission to see the bodies. The table shortens them; --json prints their
first 4 KiB.`,
		Example: "  surehook sources refusals orders\n  surehook sources refusals orders --limit 1 --json",
		Args:    kit.Exactly("NAME"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			return kit.List(c, api.SourceRefusals(ctx, args[0], client.Page{Limit: kit.PageSize(limit)}), kit.Listing[client.SourceRefusal]{Limit: limit,
				None: "no refused messages are listed", Head: []string{"ID", "TIME", "POSITION", "REASON", "BYTES", "BODY"}, Row: refusalRow,
				Fit: kit.Fit{Below: "REASON", Omit: []string{"BYTES"}, Shorten: []string{"BODY"}}})
		}),
	}
	kit.LimitFlag(refusals, &limit, 50)
	return refusals
}

func refusalRow(r client.SourceRefusal) []kit.Cell {
	body := kit.Deref(r.Body)
	if r.Base64 {
		body = "base64: " + body
	}
	if characters := []rune(body); len(characters) > bodyColumn {
		body = string(characters[:bodyColumn-1]) + "…"
	}
	return []kit.Cell{kit.Optional(r.ID), kit.Stamp(&r.CreatedAt), kit.Optional(kit.Printable(r.Position)), kit.Text(kit.Printable(r.Reason)), kit.Count(r.Size), kit.Optional(kit.Printable(body))}
}
