package deliveries

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// replayedDelivery is the result of events replay at one endpoint.
type replayedDelivery struct {
	WebhookID string `json:"webhook_id"`
	client.Queued
}

// EventReplayCmd returns the events replay command.
func EventReplayCmd(c *kit.CLI) *cobra.Command {
	var tenant string
	var endpoints []string
	cc := &cobra.Command{
		Use:   "replay ID",
		Short: "Send one event again",
		Long: `Send an event again, with its original webhook-id, to every endpoint that has a delivery of
it, whatever the outcome. --endpoint chooses the endpoints instead. The event takes each
endpoint's next request. If ordering, a pause, Retry-After or its scheduled time delays it,
the output says so.

If an endpoint refuses the replay, for example because it is disabled, the others still get
the event, and the exit code is not 0.`,
		Example: "  surehook events replay evt_…\n  surehook events replay evt_… --endpoint whk_…",
		Args:    kit.Exactly("ID"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			if err := RefuseSharedID(ctx, api, tenant, args[0]); err != nil {
				return err
			}
			if len(endpoints) == 0 {
				for d, err := range api.TenantEventDeliveries(ctx, tenant, args[0]) {
					if err != nil {
						return err
					}
					if !d.WebhookDeleted {
						endpoints = append(endpoints, d.WebhookID)
					}
				}
			}
			if len(endpoints) == 0 {
				return kit.Fail(kit.ExitFailed, "choose an endpoint with --endpoint ID", "the event has no deliveries to an existing endpoint")
			}
			return replayEvent(ctx, c, api, tenant, args[0], endpoints)
		}),
	}
	cc.Flags().StringVar(&tenant, "tenant", "", "the event's tenant, if several tenants use its ID")
	cc.Flags().StringSliceVar(&endpoints, "endpoint", nil, "IDs of the endpoints to send it to (default: those with a delivery)")
	return cc
}

func replayEvent(ctx context.Context, c *kit.CLI, api *client.Client, tenant, event string, endpoints []string) error {
	refused := 0
	for _, id := range endpoints {
		q, err := api.TenantReplayDelivery(ctx, tenant, id, event)
		if len(endpoints) > 1 && concernsOneEndpoint(err) {
			c.Say("surehook: %s: %s", id, err)
			refused++
			continue
		}
		if err != nil {
			return err
		}
		switch {
		case c.JSON:
			if err := c.Out.Value(replayedDelivery{WebhookID: id, Queued: q}); err != nil {
				return err
			}
		case q.Waiting != nil:
			c.Out.Line("%s queued. %s", id, kit.Printable(q.Waiting.Message))
		case q.Queued == 0:
			c.Out.Line("%s skipped: an attempt is in progress", id)
		default:
			c.Out.Line("%s queued", id)
		}
	}
	if refused > 0 {
		return kit.Fail(kit.ExitFailed, "", "the event was not replayed to %d of %d endpoints", refused, len(endpoints))
	}
	return nil
}

// concernsOneEndpoint reports whether a replay to another endpoint can succeed after err.
func concernsOneEndpoint(err error) bool {
	p, ok := errors.AsType[*client.Problem](err)
	return ok && (p.Status == 400 || p.Status == 404 || p.Status == 409)
}
