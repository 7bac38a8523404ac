package operator

import (
	"cmp"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/storage/pgdsn"
)

// CarryOverCmd returns the carry-over command.
func CarryOverCmd(c *kit.CLI) *cobra.Command {
	var from string
	var req app.CarryRequest
	command := &cobra.Command{
		Use:   "carry-over",
		Short: "Bring a restored store up to date from the store that it replaced",
		Long: `Copy what has happened since the backup from the replaced store to the restored one: key
revocations, erasures, cancellations, new endpoints, and new events with their deliveries.
Then list the other changes from the audit log, which you have to repeat yourself.

Run it with the server's settings and master key, while no server runs. You can repeat
it, also after an error. The restored store stays paused until you run surehook resume.`,
		Example: `  surehook carry-over --data /var/lib/surehook --from /var/lib/surehook/surehook.db.old-20260114T093000.000Z
  surehook carry-over --from-schema surehook_replaced --dry-run
  surehook carry-over --from postgres://surehook@old-db/app --skip events`,
		Args: kit.Exactly(),
	}
	load := serverFlags(c, command, "data", "database", "database-schema", "master-key-file")
	flags := command.Flags()
	flags.StringVar(&from, "from", "", "the replaced `store`: a SQLite file, or a PostgreSQL URL if it is in another database")
	flags.StringVar(&req.Schema, "from-schema", "", "PostgreSQL: the replaced store's `schema`, if it has another name")
	flags.StringSliceVar(&req.Skip, "skip", nil, "leave out these `kinds`: "+strings.Join(app.CarryKinds, ", "))
	flags.BoolVar(&req.DryRun, "dry-run", false, "count and list, without carrying anything over")
	kit.Offer(command, "skip", app.CarryKinds...)
	command.RunE = func(cc *cobra.Command, _ []string) error {
		cfg, err := load()
		if err != nil {
			return kit.Usage("%w", err)
		}
		if err := completeCarryRequest(&req, cfg, from); err != nil {
			return err
		}
		ctx, stop := signal.NotifyContext(cc.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		progress := c.Progress()
		req.Progress = func(kind string, examined int) {
			progress.Show("", fmt.Sprintf("%s: %s examined", kind, kit.Plural(examined, "event", "events")))
		}
		carried, err := app.CarryOver(ctx, cfg, req)
		progress.End()
		if err != nil && ctx.Err() != nil {
			return kit.Fail(kit.ExitFailed, "run the command again to continue", "interrupted")
		}
		if err != nil {
			return carryFailure(err)
		}
		return printCarried(c, req, carried)
	}
	return command
}

// completeCarryRequest checks the flags, and sets the replaced store.
func completeCarryRequest(req *app.CarryRequest, cfg config.Config, from string) error {
	for _, kind := range req.Skip {
		if !slices.Contains(app.CarryKinds, kind) {
			return kit.Usage("--skip: %q is not one of %s", kind, strings.Join(app.CarryKinds, ", "))
		}
	}
	if from == "" && req.Schema == "" {
		return kit.Usage("name the replaced store with --from, or on PostgreSQL with --from-schema")
	}
	if cfg.Database == "" {
		if _, err := pgdsn.Parse(from); req.Schema != "" || err == nil && strings.Contains(from, "://") {
			return kit.Usage("the restored store is SQLite, so --from must be a file; for PostgreSQL, set SUREHOOK_DATABASE")
		}
		req.File = from
		return nil
	}
	req.Database, req.Schema = cmp.Or(from, cfg.Database), cmp.Or(req.Schema, cfg.DatabaseSchema)
	if _, err := pgdsn.Parse(req.Database); err != nil {
		return kit.Usage("the restored store is in PostgreSQL, and --from %s", err)
	}
	if sameDatabase(cfg, config.Config{Database: req.Database, DatabaseSchema: req.Schema}) {
		return kit.Usage("the replaced store and the restored store are the same schema of the same database")
	}
	return nil
}

func carryFailure(err error) error {
	switch surehook.CodeOf(err) {
	case surehook.NotFound:
		return kit.Fail(kit.ExitNotFound, "", "%w", err)
	case surehook.Unavailable:
		return kit.Fail(kit.ExitUnavailable, "run the command again to continue", "%w", err)
	}
	return kit.Fail(kit.ExitFailed, "", "%w", err)
}

// auditedChange is an entry of the replaced store's audit log, with the names that the API uses.
type auditedChange struct {
	At       time.Time `json:"at"`
	Actor    string    `json:"actor"`
	Action   string    `json:"action"`
	Target   string    `json:"target"`
	TenantID string    `json:"tenant_id"`
	Details  string    `json:"details"`
}

type refusedEvent struct {
	ID       string `json:"id"`
	TenantID string `json:"tenant_id"`
}

func printCarried(c *kit.CLI, req app.CarryRequest, carried app.Carried) (err error) {
	changes, refused := []auditedChange{}, []refusedEvent{}
	for _, a := range carried.OtherChanges {
		changes = append(changes, auditedChange{At: a.At.UTC(), Actor: cmp.Or(a.ActorName, a.Actor), Action: a.Action, Target: a.Target, TenantID: a.Tenant, Details: a.Details})
	}
	for _, e := range carried.RefusedEvents {
		refused = append(refused, refusedEvent{ID: e.ID, TenantID: e.Tenant})
	}
	if c.JSON {
		err = c.Out.Value(struct {
			DryRun bool `json:"dry_run"`
			app.Carried
			Refused []refusedEvent  `json:"refused_events"`
			Changes []auditedChange `json:"other_changes"`
		}{req.DryRun, carried, refused, changes})
	} else if err = printCounts(c.Out, req, carried); err == nil {
		err = printChanges(c.Out, changes)
	}
	if carried.NewerEvents > 0 && len(carried.Endpoints) > 0 {
		c.Say("the restored store has accepted %s without the new endpoints; replay the time since the restore to those endpoints",
			kit.Plural(carried.NewerEvents, "event", "events"))
	}
	if carried.NoAdminKey {
		c.Say("every admin key of the backup has been revoked; create one with surehook recover-admin-key")
	}
	if err != nil || len(refused) == 0 {
		return err
	}
	for _, e := range refused {
		c.Say("the event %s of the tenant %q conflicts with another event of the restored store", e.ID, e.TenantID)
	}
	return kit.Fail(kit.ExitFailed, "keep the replaced store, and publish them again with new IDs",
		"%s not carried over", kit.Plural(len(refused), "event was", "events were"))
}

func printCounts(out *kit.Output, req app.CarryRequest, c app.Carried) error {
	events := kit.Plural(c.Events, "new event", "new events") + ", " + kit.Plural(c.PendingDeliveries, "pending delivery", "pending deliveries")
	if c.RepublishedEvents > 0 {
		events += fmt.Sprintf("; %d more had been published again since the restore", c.RepublishedEvents)
	}
	counts := map[string]string{
		app.CarryRevocations: kit.Plural(c.RevokedKeys, "API key", "API keys") + ", " + kit.Plural(c.EndedSessions, "session", "sessions") + ", " +
			kit.Plural(c.OffboardedEndpoints, "offboarded endpoint", "offboarded endpoints"),
		app.CarryErasures:      kit.Plural(c.ErasedEvents, "event", "events"),
		app.CarryCancellations: kit.Plural(c.CanceledDeliveries, "delivery", "deliveries"),
		app.CarryEndpoints:     kit.Plural(len(c.Endpoints), "new endpoint", "new endpoints"),
		app.CarryEvents:        events,
	}
	var fields []string
	for _, kind := range app.CarryKinds {
		if slices.Contains(req.Skip, kind) {
			counts[kind] = "skipped"
		}
		fields = append(fields, kind, counts[kind])
	}
	if until := kit.Clock(c.LastChange); req.DryRun {
		out.Line("dry run: this would be carried over from a store that was last changed at %s", until)
	} else {
		out.Line("carried over from a store that was last changed at %s; if it is the store that was last in use, start the server and run surehook resume", until)
	}
	return out.Fields(fields...)
}

func printChanges(out *kit.Output, changes []auditedChange) error {
	if len(changes) == 0 {
		out.Line("the audit log has no other changes since the backup")
		return nil
	}
	out.Line("")
	out.Line("these changes are not carried over; repeat those that you need before you resume")
	rows := make([][]kit.Cell, len(changes))
	for i, a := range changes {
		rows[i] = []kit.Cell{kit.Text(kit.Clock(a.At)), kit.Text(a.Action), kit.Optional(a.Target), kit.Optional(a.TenantID), kit.Text(a.Actor), kit.Optional(a.Details)}
	}
	return out.Table([]string{"TIME", "ACTION", "TARGET", "TENANT", "ACTOR", "DETAILS"}, rows)
}
