package deliveries

import (
	"cmp"
	"context"
	"slices"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/shell"
)

// replayIDs replays any number of named events.
func replayIDs(ctx context.Context, c *kit.CLI, api *client.Client, id string, in client.ReplayInput) error {
	for _, event := range in.IDs {
		hint := "choose one with surehook events replay " + shell.Arg(event) + " --endpoint " + shell.Arg(id) + " --tenant TENANT"
		if err := RefuseSharedIDAt(ctx, api, id, event, hint); err != nil {
			return err
		}
	}
	var sum client.Queued
	var skipped []client.SkippedEvent
	status := func() string { return kit.Plural(sum.Queued, "delivery", "deliveries") + " queued" }
	err := c.RunBulk(kit.Bulk{Status: status, Result: func() error { return showQueued(c, sum) }}, func(run *kit.BulkRun) error {
		return run.InGroups(inSequence(ctx, api, id, in.IDs), kit.IDsPerRequest, func(ids []string) error {
			group := in
			group.IDs = ids
			q, err := api.Replay(ctx, id, group)
			if err != nil {
				return err
			}
			sum.Queued += q.Queued
			sum.InProgress += q.InProgress
			sum.Warning = cmp.Or(sum.Warning, q.Warning)
			sum.Waiting = q.Waiting
			if q.Skipped != nil {
				skipped = append(skipped, *q.Skipped...)
				sum.Skipped = &skipped
			}
			return nil
		})
	})
	if err == nil && skipped != nil {
		return &kit.ExitError{Code: kit.ExitFailed, Err: kit.ErrSilent}
	}
	return err
}

// inSequence sorts the events for an ordered endpoint if they need several requests, because the
// first request's events are sent before the next request. An event that cannot be read comes first.
func inSequence(ctx context.Context, api *client.Client, endpoint string, ids []string) []string {
	if len(ids) <= kit.IDsPerRequest {
		return ids
	}
	w, err := api.Webhook(ctx, endpoint)
	if err != nil || w.Ordering != "sequence" {
		return ids
	}
	sequences := make(map[string]int64, len(ids))
	for _, id := range ids {
		ev, _ := api.TenantEvent(ctx, kit.Deref(w.TenantID), id) // the replay reports an unknown ID
		sequences[id] = ev.Sequence
	}
	return slices.SortedStableFunc(slices.Values(ids), func(a, b string) int { return cmp.Compare(sequences[a], sequences[b]) })
}
