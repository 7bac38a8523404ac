package events

import (
	"context"
	"strings"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/shell"
)

// hintEmptySearch says where else to look after a search has found no event.
func hintEmptySearch(ctx context.Context, c *kit.CLI, api *client.Client, f client.EventFilter) {
	if f.Search == "" || c.JSON {
		return
	}
	if f.TenantID == "" && len(strings.Fields(f.Search)) > 1 {
		c.Hint("--search looks for its words as one phrase. To search one tenant's events, use --tenant ID --search WORD.")
	}
	sources, err := api.Sources(ctx)
	if err != nil {
		return // the key may not list sources
	}
	for _, s := range sources {
		if s.RefusedRows == nil || *s.RefusedRows == 0 {
			continue
		}
		c.Hint("Source %s has %s, which the search does not cover. For the reasons, run: surehook sources refusals %s",
			s.Name, kit.Plural(*s.RefusedRows, "refused row", "refused rows"), shell.Arg(s.Name))
	}
}
