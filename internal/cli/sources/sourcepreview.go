package sources

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/shell"
)

func sourcePreviewCmd(c *kit.CLI) *cobra.Command {
	var in client.SourcePreviewInput
	var headers []string
	cc := &cobra.Command{
		Use:   "preview [NAME]",
		Short: "Show the event that a message or a webhook would become",
		Long: `Run a sample (--body) or a refused message (--refusal) through a source's transform and
the checks of a real message. With a NAME, that source's settings apply unless flags override
them. Nothing is stored. Requires an admin key. The exit code is 1 if the message is refused.`,
		Example: `  surehook sources preview --transform @orders.cel --body @sample.json --header 'shop: acme'
  surehook sources preview orders --transform @orders.cel --refusal ID`,
		Args: func(cc *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return kit.Exactly("NAME")(cc, args)
		},
	}
	f := cc.Flags()
	f.String("transform", "", "CEL expression that returns the event: text, @FILE, or - for standard input")
	f.StringVar(&in.TenantID, "tenant", "", "tenant of the source")
	f.StringVar(&in.RefusalID, "refusal", "", "ID of a refused message, from 'sources refusals'")
	f.String("body", "", "body of a sample, byte for byte: text, @FILE, or - for standard input")
	f.String("message-key", "", "key of the sample")
	f.StringArrayVar(&headers, "header", nil, "header of the sample, as 'name: value'; may be repeated")
	f.String("query", "", "query of a sample webhook's URL, such as 'order=17&step=paid'")
	for _, flag := range []string{"body", "message-key", "header", "query"} {
		cc.MarkFlagsMutuallyExclusive("refusal", flag)
	}
	cc.RunE = c.Through(func(ctx context.Context, api *client.Client, args []string) (err error) {
		if len(args) > 0 {
			in.Source = args[0]
		}
		files := c.FilesOf(f)
		if in.Transform = files.Expression("transform"); files.Err != nil {
			return files.Err
		}
		if f.Changed("body") {
			if in.Message, err = sampleMessage(c, files.Value("body"), files.Value("message-key"), headers); err != nil {
				return err
			}
			in.Message.Query = files.Value("query")
		} else if in.RefusalID == "" {
			return kit.Usage("missing message: set --body or --refusal")
		}
		p, err := api.PreviewSource(ctx, in)
		if err != nil {
			return err
		}
		return showSourcePreview(c, p)
	})
	return cc
}

func sampleMessage(c *kit.CLI, body, key string, headers []string) (*client.SampleMessage, error) {
	raw, err := sampleBody(c, body)
	if err != nil {
		return nil, kit.Fail(kit.ExitUsage, "", "cannot read --body %s: %w", body, err)
	}
	m := &client.SampleMessage{Body: base64.StdEncoding.EncodeToString(raw), Base64: true, Key: key, Headers: map[string]string{}}
	for _, header := range headers {
		// An AMQP header's name can contain a colon, as in cloudEvents:type.
		name, value, ok := strings.Cut(header, ": ")
		if !ok {
			name, value, ok = strings.Cut(header, ":")
		}
		if !ok {
			return nil, kit.Usage("--header must have the form 'name: value'")
		}
		m.Headers[name] = value
	}
	return m, nil
}

// sampleBody converts no encoding and trims nothing, because a broker would not either.
func sampleBody(c *kit.CLI, flag string) ([]byte, error) {
	from := c.Env.Stdin
	switch path, isFile := strings.CutPrefix(flag, "@"); {
	case path == "-":
	case isFile:
		file, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer func() { _ = file.Close() }()
		from = file
	default:
		return []byte(flag), nil
	}
	raw, err := io.ReadAll(io.LimitReader(from, kit.MaxBody+1))
	if len(raw) > kit.MaxBody {
		return nil, fmt.Errorf("it is larger than %d bytes", kit.MaxBody)
	}
	return raw, err
}

func showSourcePreview(c *kit.CLI, p client.SourcePreview) (err error) {
	fields := []string{"result", p.Result, "reason", kit.Printable(kit.Deref(p.Reason))}
	var events []client.PreviewedEvent
	switch {
	case p.Events != nil:
		events = *p.Events
	case p.Event != nil:
		events = append(events, *p.Event)
	}
	for i, ev := range events {
		if len(events) > 1 {
			fields = append(fields, "event", fmt.Sprintf("%d of %d", i+1, len(events)))
		}
		fields = append(fields, "id", kit.Deref(ev.ID), "type", ev.Type, "tenant", kit.Printable(kit.Deref(ev.TenantID)),
			"identity", kit.Printable(kit.Deref(ev.IdentityID)), "owner", kit.Printable(kit.Deref(ev.Owner)), "subjects", kit.Printable(strings.Join(ev.Subjects, ", ")),
			"occurred at", kit.Deref(ev.OccurredAt), "deliver at", kit.Deref(ev.DeliverAt), "only for", strings.Join(ev.WebhookIDs, ", "), "data", kit.PrintableJSON(ev.Data))
		for _, name := range slices.Sorted(maps.Keys(ev.Headers)) {
			fields = append(fields, "header", kit.Printable(name+": "+ev.Headers[name]))
		}
	}
	if c.JSON {
		err = c.Out.Value(p)
	} else {
		err = c.Out.Fields(fields...)
	}
	if err != nil {
		return err
	}
	if p.Reason != nil {
		return &kit.ExitError{Code: kit.ExitFailed, Err: kit.ErrSilent}
	}
	return nil
}

func sourceReprocessCmd(c *kit.CLI) *cobra.Command {
	var ids []string
	cc := &cobra.Command{
		Use:   "reprocess NAME",
		Short: "Turn a source's refused messages into events",
		Long: `Run the refused messages that were kept whole through the source's current settings, oldest
first. Those that are accepted or skipped leave the list. Repeating the command creates no
second event. Requires an admin key. The exit code is 1 if a message remains refused, except
for an outbox table.

For an outbox table, it only clears the errors of the refused rows, and the source reads them
again shortly. The exit code is 0 even if they are refused again. To see the result, run
surehook sources list, and surehook sources refusals NAME for the reasons.`,
		Example: "  surehook sources reprocess orders\n  surehook sources reprocess orders --refusal ID",
		Args:    kit.Exactly("NAME"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			result, err := reprocess(ctx, c, api, args[0], ids)
			if err != nil {
				return err
			}
			if result.Retried > 0 {
				c.Hint("The rows may be refused again. In a moment, see the result with: surehook sources list\nFor the reasons, run: surehook sources refusals %s", shell.Arg(args[0]))
			}
			if len(result.Remaining) > 0 {
				return &kit.ExitError{Code: kit.ExitFailed, Err: kit.ErrSilent}
			}
			return nil
		}),
	}
	cc.Flags().StringArrayVar(&ids, "refusal", nil, "ID of a refused message; may be repeated (default: all)")
	return cc
}

func reprocess(ctx context.Context, c *kit.CLI, api *client.Client, source string, ids []string) (client.ReprocessResult, error) {
	sum := client.ReprocessResult{Remaining: []client.RemainingRefusal{}}
	bulk := kit.Bulk{Result: func() error { return showReprocessed(c, sum) }, Status: func() string {
		return kit.Plural(sum.Accepted+sum.Duplicate+sum.Skipped+sum.Retried+int64(len(sum.Remaining)), "message", "messages") + " reprocessed"
	}}
	err := c.RunBulk(bulk, func(run *kit.BulkRun) error {
		return sendRefusals(ctx, api, run, source, ids, func(ids []string) error {
			got, err := api.ReprocessRefusals(ctx, source, ids...)
			sum.Accepted += got.Accepted
			sum.Duplicate += got.Duplicate
			sum.Skipped += got.Skipped
			sum.Erased += got.Erased
			sum.Retried += got.Retried
			sum.Remaining = append(sum.Remaining, got.Remaining...)
			return err
		})
	})
	return sum, err
}

func showReprocessed(c *kit.CLI, r client.ReprocessResult) error {
	if c.JSON {
		return c.Out.Value(r)
	}
	if r.Retried > 0 {
		c.Out.Line("rows that the source will read again: %d", r.Retried)
		return nil
	}
	c.Out.Line("%d accepted, %d duplicate, %d skipped, %d still refused", r.Accepted, r.Duplicate, r.Skipped, len(r.Remaining))
	if r.Erased > 0 {
		c.Out.Line("events of erased tenants that were dropped: %d", r.Erased)
	}
	if len(r.Remaining) == 0 {
		return nil
	}
	rows := make([][]kit.Cell, len(r.Remaining))
	for i, m := range r.Remaining {
		rows[i] = []kit.Cell{kit.Text(m.ID), kit.Optional(kit.Printable(m.Position)), kit.Text(kit.Printable(m.Reason))}
	}
	return c.Out.Table([]string{"ID", "POSITION", "REASON"}, rows)
}
