package deliveries

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/shell"
)

// EndpointAttemptsCmd returns the endpoints attempts command.
func EndpointAttemptsCmd(c *kit.CLI) *cobra.Command {
	var f client.AttemptFilter
	var since, until kit.When
	var limit int
	cc := &cobra.Command{
		Use: "attempts ID", Short: "List an endpoint's attempts, newest first", Args: kit.Exactly("ID"),
		Long: `List an endpoint's attempts, newest first. To see an attempt's request and response,
pass its EVENT and ID columns to surehook events attempt.`,
		Example: "  surehook endpoints attempts whk_… --outcome failed --since 1h\n  surehook endpoints attempts whk_… --type 'order.*' --http-status 500",
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			if f.EventID != "" && f.TenantID == "" {
				if err := RefuseSharedIDAt(ctx, api, args[0], f.EventID, ChooseTenant); err != nil {
					return err
				}
			}
			f.Since, f.Until = since.Time, until.Time
			f.Limit = kit.PageSize(limit)
			none := "no attempts for this endpoint yet; send a test event with surehook endpoints test " + shell.Arg(args[0])
			if f != (client.AttemptFilter{Page: f.Page}) {
				none = "no attempts match the filters"
			}
			return kit.List(c, api.SearchAttempts(ctx, args[0], f), AttemptListing(limit, "ENDPOINT", none))
		}),
	}
	fl := cc.Flags()
	fl.StringVar(&f.Outcome, "outcome", "", "filter by outcome: succeeded or failed")
	fl.StringVar(&f.Status, "status", "", "filter by status: succeeded, failed (a failed attempt that left retries) or dead (the final attempt of a failed delivery)")
	fl.StringVar(&f.Error, "error", "", "filter by error code, such as timeout or status_5xx")
	fl.IntVar(&f.HTTPStatus, "http-status", 0, "filter by the response's HTTP status")
	fl.StringVar(&f.EventType, "type", "", "filter by event type or prefix, such as order.*")
	fl.StringVar(&f.EventID, "event", "", "filter by event ID")
	fl.StringVar(&f.TenantID, "tenant", "", "with --event: the event's tenant, if several tenants use that ID")
	fl.Var(&since, "since", "attempted at or after this time, date or duration ago (24h)")
	fl.Var(&until, "until", "attempted before this time, date or duration ago")
	kit.Offer(cc, "outcome", "succeeded", "failed")
	kit.Offer(cc, "status", "succeeded", "failed", "dead")
	kit.LimitFlag(cc, &limit, 50)
	return cc
}

// LastError describes an endpoint's latest failed attempt. It returns "" if none can be read.
func LastError(ctx context.Context, api *client.Client, endpoint string) string {
	for a, err := range api.SearchAttempts(ctx, endpoint, client.AttemptFilter{Outcome: "failed", Page: client.Page{Limit: 1}}) {
		if err != nil {
			return ""
		}
		cause := cmp.Or(kit.Deref(a.Message), kit.Deref(a.Error))
		if a.HTTPStatus != 0 {
			cause = "HTTP " + strconv.Itoa(a.HTTPStatus)
		}
		return fmt.Sprintf("%s, at %s\nsurehook events attempt %s %s", cause, kit.Moment(a.CreatedAt), shell.Arg(a.EventID), a.ID)
	}
	return ""
}

// EventAttemptCmd returns the events attempt command.
func EventAttemptCmd(c *kit.CLI) *cobra.Command {
	var tenant string
	cc := &cobra.Command{
		Use: "attempt EVENT_ID ATTEMPT_ID", Short: "Show an attempt's request and response", Args: kit.Exactly("EVENT_ID", "ATTEMPT_ID"),
		Long: `Show the request that was sent and the receiver's response. Signatures and credentials
are hidden, and long responses are truncated.

Find attempt IDs with surehook endpoints attempts or surehook events get --attempts.`,
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			a, err := api.TenantAttempt(ctx, tenant, args[0], args[1])
			if err != nil && tenant == "" { // the attempt may belong to another tenant's event
				return cmp.Or(RefuseSharedIDAt(ctx, api, "", args[0], ChooseTenant), err)
			}
			if err != nil {
				return err
			}
			if c.JSON {
				return c.Out.Value(a)
			}
			return c.Out.Fields("id", a.ID, "event", a.EventID, "endpoint", a.WebhookID, "attempt", strconv.Itoa(a.Attempt.Attempt),
				"time", kit.Moment(a.CreatedAt), "result", c.Out.Wording(a.Status, cmp.Or(attemptStatus(a.Status).Label, a.Status)), "error", kit.Deref(a.Error), "message", kit.Deref(a.Message),
				"duration", fmt.Sprintf("%.1f ms", a.DurationMS), "request", formatRequest(a.HTTPRequest), "response", formatResponse(a.HTTPResponse))
		}),
	}
	cc.Flags().StringVar(&tenant, "tenant", "", "the event's tenant, if several tenants use its ID")
	return cc
}

const binaryBodyNote = "(binary body; use --json to get it in base64)"

func formatRequest(r *client.AttemptRequest) string {
	if r == nil {
		return "not recorded"
	}
	out := formatHeaders(r.Method+" "+r.URL, r.Headers) + "\n" + formatBody(r.Body, r.BodyUnavailable)
	if r.Batch != nil && r.Batch.Size > 1 {
		out += "\n(the batch's other events are not shown)"
	}
	if len(r.BodyBase64) > 0 {
		out += binaryBodyNote
	}
	if r.ComputedUnavailable != "" {
		out += "\n(the path, query and headers from the request transform are not shown: " + r.ComputedUnavailable + ")"
	}
	if r.Destination != "" {
		out += "\n(this is the message that was sent to " + r.Destination + ", not the signed request that carried it)"
	}
	return out
}

func formatResponse(r *client.AttemptResponse) string {
	if r == nil {
		return "none"
	}
	out := formatHeaders("HTTP "+strconv.Itoa(r.Status), r.Headers)
	if r.HeadersTruncated {
		out += "(headers truncated)\n"
	}
	out += "\n" + formatBody(r.Body, r.BodyUnavailable)
	if len(r.BodyBase64) > 0 {
		out += binaryBodyNote
	}
	if r.BodyTruncated {
		out += "\n(body truncated)"
	}
	return out
}

func formatHeaders(startLine string, headers []client.Header) string {
	out := []byte(startLine + "\n")
	for _, h := range headers {
		out = fmt.Appendf(out, "%s: %s\n", h.Name, h.Value)
	}
	return string(out)
}

func formatBody(body, unavailable string) string {
	switch unavailable {
	case "":
		return body
	case "erased":
		return "(body erased)"
	case "batch":
		return "(the response to a batch is not stored)"
	case "forbidden":
		return "(body hidden: the API key lacks the permission that this event type requires, or webhooks:manage, which a transform requires)"
	}
	return "(the original body is no longer available)"
}
