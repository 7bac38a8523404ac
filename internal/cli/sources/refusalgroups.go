package sources

import (
	"context"
	"slices"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// refusalsPerRequest is the number of IDs that the routes for refused messages accept.
const refusalsPerRequest = 1000

// sendRefusals passes the IDs of a source's refused messages to send, or nil for all of them. The server
// orders only the messages of one request, so a longer list is first put in order, oldest first.
func sendRefusals(ctx context.Context, api *client.Client, run *kit.BulkRun, source string, ids []string, send func([]string) error) error {
	if len(ids) <= refusalsPerRequest {
		return send(ids)
	}
	unlisted := make(map[string]bool, len(ids))
	for _, id := range ids {
		unlisted[id] = true
	}
	var listed []string
	for refusal, err := range api.SourceRefusals(ctx, source, client.Page{}) {
		if err != nil {
			return err
		}
		if unlisted[refusal.ID] {
			delete(unlisted, refusal.ID)
			listed = append(listed, refusal.ID)
		}
	}
	for _, id := range ids {
		if unlisted[id] {
			delete(unlisted, id)
			run.Refuse(kit.ExitNotFound, id, "is not a refused message of the source")
		}
	}
	slices.Reverse(listed)
	return run.InGroups(listed, refusalsPerRequest, send)
}
