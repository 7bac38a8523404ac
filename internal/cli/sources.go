package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/core/text/parse"
)

// bodyColumn is the width of a refused message in a table, in characters.
const bodyColumn = 60

func (c *cmd) sourcesCmd() *cobra.Command {
	sources := &cobra.Command{Use: "sources", Short: "Monitor and test outbox tables, brokers and inbound webhooks", RunE: group}
	all := &cobra.Command{
		Use:   "list",
		Short: "List sources with their state, counts and lag",
		Long:  "List the sources of all nodes with their state, counts, lag and last error. Requires a\nplatform key.",
		Args:  exactly(),
		RunE: c.through(func(ctx context.Context, api *client.Client, _ []string) error {
			items, err := api.Sources(ctx)
			if err != nil {
				return err
			}
			return list(c, each(items), listing[client.Source]{none: "no sources; start the server with --outbox URL or --sources FILE", row: sourceRow,
				head: []string{"NAME", "TYPE", "STATE", "ACCEPTED", "DUPLICATE", "REFUSED", "SKIPPED", "LAG", "LAST MESSAGE", "NOTES"}})
		}),
	}
	sources.AddCommand(all, c.sourceRefusalsCmd(), c.sourcePreviewCmd(), c.sourceReprocessCmd(), c.sourceRetireCmd())
	return sources
}

func (c *cmd) sourceRetireCmd() *cobra.Command {
	return &cobra.Command{
		Use:   "retire NAME",
		Short: "Remove a source that no node runs from the list",
		Long: `Remove a source that no node runs from the list, with its counts. An outbox source that no node
runs is a problem until you retire it. Its table is not changed, so check first that no rows
wait there. The source returns if a node runs it again. Requires an admin key.`,
		Example: "  surehook sources retire outbox",
		Args:    exactly("NAME"),
		RunE: c.through(func(ctx context.Context, api *client.Client, args []string) error {
			if err := api.RetireSource(ctx, args[0]); err != nil {
				return err
			}
			return c.did(args[0], "retired")
		}),
	}
}

func sourceRow(s client.Source) []cell {
	status := cell{text: s.State, colour: red}
	switch s.State {
	case "running":
		status.colour = green
	case "connecting", "stopped":
		status.colour = yellow
	}
	lag := cell{text: "–", right: true}
	if s.Lag != nil {
		lag = count(*s.Lag)
	}
	return []cell{text(s.Name), text(s.Type), status, count(s.Accepted), count(s.Duplicate), count(s.Refused), count(s.Skipped),
		lag, stamp(s.LastMessageAt), optional(printable(sourceNotes(s)))}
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
		notes = append(notes, "last error at "+moment(deref(s.LastErrorAt))+": "+*s.LastError)
	}
	return strings.Join(notes, "; ")
}

func (c *cmd) sourceRefusalsCmd() *cobra.Command {
	var limit int
	refusals := &cobra.Command{
		Use:   "refusals NAME",
		Short: "List a source's refused messages, newest first",
		Long: `List the messages that could not become events, newest first. Requires a platform key,
with the admin permission to see the bodies. The table shortens them; --json prints their
first 4 KiB.`,
		Example: "  surehook sources refusals orders\n  surehook sources refusals orders --limit 1 --json",
		Args:    exactly("NAME"),
		RunE: c.through(func(ctx context.Context, api *client.Client, args []string) error {
			return list(c, api.SourceRefusals(ctx, args[0], client.Page{Limit: limit}), listing[client.SourceRefusal]{limit: limit,
				none: "no refused messages are listed", head: []string{"ID", "TIME", "POSITION", "REASON", "BYTES", "BODY"}, row: refusalRow})
		}),
	}
	limitFlag(refusals, &limit, 50)
	return refusals
}

func refusalRow(r client.SourceRefusal) []cell {
	body := deref(r.Body)
	if r.Base64 {
		body = "base64: " + body
	}
	if characters := []rune(body); len(characters) > bodyColumn {
		body = string(characters[:bodyColumn-1]) + "…"
	}
	return []cell{optional(r.ID), stamp(&r.CreatedAt), optional(printable(r.Position)), text(printable(r.Reason)), count(r.Size), optional(printable(body))}
}
