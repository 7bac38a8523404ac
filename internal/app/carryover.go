package app

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/postgres"
	"github.com/surehook/surehook/store/sqlite"
)

// The kinds of change that CarryOver copies.
const (
	CarryRevocations   = "revocations"
	CarryErasures      = "erasures"
	CarryCancellations = "cancellations"
	CarryEndpoints     = "endpoints"
	CarryEvents        = "events"
)

// CarryKinds lists the kinds in the order in which they are copied. Those that take something
// away come first, so that they are in force even if a later step fails. Cancellations precede
// erasures, because an erasure fails the deliveries that are still pending.
var CarryKinds = []string{CarryRevocations, CarryCancellations, CarryErasures, CarryEndpoints, CarryEvents}

// carriedActions has the audit actions that each kind stands for.
var carriedActions = map[string][]string{
	CarryRevocations:   {"key.revoke", "app_token.revoke", "app_token.expire"},
	CarryErasures:      {"event.erase", surehook.TaskPurge},
	CarryCancellations: {"event.cancel", "delivery.cancel"},
}

// passingActions changed nothing that a restored store could need.
var passingActions = []string{"installation.pause", "installation.resume", "installation.restore", carryAction, "portal.open", "portal_link.create",
	"session.open", "session.close", "session.idle", "webhook.read_secret"}

const (
	carryActor  = "carry-over"
	carryAction = "installation.carry_over"

	// carryLease is short, because a command that was killed keeps the next one waiting for that long.
	carryLease = 15 * time.Second
)

// CarryRequest is the input of CarryOver.
type CarryRequest struct {
	// File names the replaced store on SQLite. Database and Schema do on PostgreSQL.
	File, Database, Schema string

	Skip     []string // of CarryKinds
	DryRun   bool
	Progress func(kind string, examined int)
}

// Carried is what CarryOver did, or would do in a dry run.
type Carried struct {
	LastChange          time.Time `json:"last_change_at"` // of the replaced store
	RevokedKeys         int       `json:"revoked_keys"`
	EndedSessions       int       `json:"ended_sessions"`
	OffboardedEndpoints int       `json:"offboarded_endpoints"`
	ErasedEvents        int       `json:"erased_events"`
	CanceledDeliveries  int       `json:"canceled_deliveries"`
	Endpoints           []string  `json:"endpoints,omitzero"`
	Events              int       `json:"events"`
	PendingDeliveries   int       `json:"pending_deliveries"`
	RepublishedEvents   int       `json:"republished_events"`
	NewerEvents         int       `json:"newer_events"` // see storage.CarriedEvents

	RefusedEvents []*surehook.Event     `json:"-"` // see storage.CarriedEvents
	OtherChanges  []surehook.AuditEntry `json:"-"` // that were not carried over, oldest first
	NoAdminKey    bool                  `json:"-"` // the revocations have left no platform admin key
}

// CarryOver copies what has happened since a backup from the store that was replaced to the
// restored one, which cfg names. It can be repeated, also after an error.
func CarryOver(ctx context.Context, cfg config.Config, req CarryRequest) (out Carried, err error) {
	out.Endpoints = []string{}
	cfg.DatabaseLease = carryLease
	source, err := openReplaced(ctx, cfg, req)
	if err != nil {
		return out, fmt.Errorf("the replaced store: %w", err)
	}
	defer func() { _ = source.Close() }() // it was only read
	target, keys, err := openWithKeys(ctx, cfg, openOptions{})
	if err != nil {
		return out, fmt.Errorf("the restored store: %w", err)
	}
	defer func() { err = errors.Join(err, target.Close()) }()

	c := &carryOver{req: req, out: &out, copier: tenantCopier{source: source, target: target, actor: carryActor}}
	if c.copier.keys.ring, err = seal.NewKeyring(rand.Reader, keys...); err != nil {
		return out, err
	}
	progress := func(examined int) { req.Progress(c.kind, examined) }
	c.carrier, err = target.CarryFrom(ctx, source, storage.CarryOptions{DryRun: req.DryRun, Progress: progress})
	if err != nil {
		return out, err
	}
	out.LastChange = c.carrier.LastChange().UTC()
	if target.Cluster() != nil && !req.DryRun {
		// No node can use a schema that was renamed, so the leases in it are stale.
		if req.Database != cfg.Database {
			if err := requireStopped(ctx, "replaced", source, 0); err != nil {
				return out, err
			}
		}
		if err := requireStopped(ctx, "restored", target, target.Lease().Epoch); err != nil {
			return out, err
		}
	}
	return out, c.run(ctx)
}

// requireStopped fails if a store has a node other than this process. One on the replaced store would go on accepting events.
func requireStopped(ctx context.Context, name string, store storage.Runtime, own int64) error {
	nodes, err := store.Nodes(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(nodes, func(n storage.Node) bool { return n.Epoch != own && !n.Lost }) {
		return surehook.Errorf(surehook.Conflict, "a node has a lease on the %s store; stop every node, or wait up to two minutes if one has crashed", name)
	}
	return nil
}

func openReplaced(ctx context.Context, cfg config.Config, req CarryRequest) (storage.Store, error) {
	if req.Database == "" {
		path, err := sourceFile(config.Config{}, "sqlite:"+req.File)
		if err != nil {
			return nil, err
		}
		if err := requireFile(path); err != nil {
			return nil, err
		}
		if sameFile(path, filepath.Join(cfg.Data, StoreFile)) {
			return nil, surehook.Errorf(surehook.Conflict, "that is the restored store; name the file that the restore has kept")
		}
		return sqlite.Open(ctx, path, sqlite.Options{})
	}
	if err := requireStore(ctx, config.Config{Database: req.Database, DatabaseSchema: req.Schema}); err != nil {
		return nil, err
	}
	return postgres.OpenReplaced(ctx, req.Database, postgres.Options{Schema: req.Schema})
}

func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// carryOver is one run of CarryOver.
type carryOver struct {
	req     CarryRequest
	carrier storage.Carrier
	copier  tenantCopier
	kind    string // the current one
	out     *Carried
}

func (c *carryOver) skips(kind string) bool { return slices.Contains(c.req.Skip, kind) }

func (c *carryOver) run(ctx context.Context) error {
	if err := c.carrier.Periods(ctx); err != nil {
		return fmt.Errorf("carrying over the retention periods: %w", err)
	}
	for _, c.kind = range CarryKinds {
		if err := c.step(ctx); err != nil {
			return fmt.Errorf("carrying over the %s: %w", c.kind, err)
		}
	}
	changes, err := c.carrier.Changes(ctx)
	if err != nil {
		return err
	}
	for _, a := range changes {
		carried, err := c.covers(ctx, &a)
		if err != nil {
			return err
		}
		if !carried {
			c.out.OtherChanges = append(c.out.OtherChanges, a)
		}
	}
	counts := *c.out
	counts.Endpoints = nil // each has an entry of its own
	details, err := json.Marshal(counts)
	if err != nil {
		return err
	}
	return c.carrier.Audit(ctx, &surehook.AuditEntry{Actor: carryActor, Action: carryAction, Details: string(details)}, len(c.req.Skip)+len(c.out.RefusedEvents) == 0)
}

func (c *carryOver) step(ctx context.Context) (err error) {
	out := c.out
	switch {
	case c.kind == CarryEvents:
		events, err := c.carrier.Events(ctx, !c.skips(c.kind))
		out.Events, out.PendingDeliveries, out.RepublishedEvents, out.RefusedEvents = events.Events, events.Pending, events.Existing, events.Refused
		out.NewerEvents = events.Newer
		return err
	case c.skips(c.kind):
	case c.kind == CarryRevocations:
		err = c.revoke(ctx)
	case c.kind == CarryErasures:
		out.ErasedEvents, err = c.carrier.Erasures(ctx)
	case c.kind == CarryCancellations:
		out.CanceledDeliveries, err = c.carrier.Cancellations(ctx)
	case c.kind == CarryEndpoints:
		err = c.copyEndpoints(ctx)
	}
	return err
}

func (c *carryOver) revoke(ctx context.Context) (err error) {
	if c.out.RevokedKeys, c.out.EndedSessions, err = c.carrier.Revocations(ctx); err != nil {
		return err
	}
	if c.out.NoAdminKey, err = lacksAdminKey(ctx, c.copier.target); err != nil {
		return err
	}
	return c.deleteOffboarded(ctx)
}

// covers reports whether the operator has nothing left to do about an audit entry.
func (c *carryOver) covers(ctx context.Context, a *surehook.AuditEntry) (bool, error) {
	for kind, actions := range carriedActions {
		if slices.Contains(actions, a.Action) {
			return !c.skips(kind), nil
		}
	}
	if slices.Contains(passingActions, a.Action) {
		return true, nil
	}
	if !strings.HasPrefix(a.Action, "webhook.") || a.Action == "webhook.delete" {
		return false, nil
	}
	// An endpoint that is carried over has its latest settings.
	if slices.Contains(c.out.Endpoints, a.Target) {
		return true, nil
	}
	history, err := c.copier.target.AuditOf(ctx, a.Target, surehook.Page{Limit: rotatePage})
	return slices.ContainsFunc(history, func(earlier surehook.AuditEntry) bool { return earlier.Actor == carryActor && earlier.At.After(a.At) }), err
}

func lacksAdminKey(ctx context.Context, store storage.Keys) (bool, error) {
	for page := (surehook.Page{Limit: rotatePage}); ; {
		keys, err := store.ListKeys(ctx, page)
		if err != nil {
			return false, err
		}
		for _, k := range keys {
			if k.RevokedAt.IsZero() && k.Tenant == "" && k.Partner == "" && slices.Contains(k.Permissions, surehook.PermAdmin) {
				return false, nil
			}
			page.Cursor = k.Key
		}
		if len(keys) < page.Limit {
			return page.Cursor != 0, nil // a relay has no keys at all
		}
	}
}
