package endpoint

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/configcache"
	"github.com/surehook/surehook/internal/core/storage"
)

// Writer stores changes of endpoints. When one of its methods succeeds, this node's routing
// and lanes have the change, or get it as soon as the store can be read again.
type Writer struct {
	Store   writerStore
	Config  configcache.Writer
	History *History
	Limit   storage.EndpointLimit
	Log     *slog.Logger
	Now     func() time.Time
	// Changed is called after an update, with the endpoint's previous state.
	Changed func(ctx context.Context, was *surehook.Endpoint, at time.Time)
}

type writerStore interface {
	storage.Endpoints
	storage.Recovery
}

// Create stores a validated endpoint, unless its scope already has limit of them. 0 is no limit.
func (w *Writer) Create(ctx context.Context, ep *surehook.Endpoint, limit int, a *surehook.AuditEntry) error {
	return w.Config.Change(func() error { return w.Store.CreateEndpoint(ctx, ep, limit, a) })
}

// Delete deletes an endpoint, and cancels its pending deliveries.
func (w *Writer) Delete(ctx context.Context, id string, a *surehook.AuditEntry) error {
	return w.Config.Change(func() error { return w.Store.DeleteEndpoint(ctx, id, a) })
}

// ErrUnchanged is returned by the function of Update if it has nothing to write. Update then
// succeeds without an audit entry, and the endpoint keeps its UpdatedAt.
var ErrUnchanged = errors.New("the endpoint is unchanged")

// Unchanged reports whether a patch has left an endpoint's settings, state and health as they were.
// A patch of a damaged endpoint may be a repair.
func Unchanged(was, is *surehook.Endpoint) bool {
	return len(was.Damaged) == 0 && len(Changed(was, is)) == 0 && was.DisabledReason == is.DisabledReason && was.Health == is.Health
}

// Update applies f to an endpoint in a transaction, and completes the audit entry. If f
// fails, nothing changes.
func (w *Writer) Update(ctx context.Context, id string, f func(*surehook.Endpoint) error, a *surehook.AuditEntry) (*surehook.Endpoint, error) {
	record, err := w.History.recorder(ctx)
	if err != nil {
		return nil, err
	}
	var was surehook.Endpoint
	update := w.audited(f, &was, a, record)
	var ep *surehook.Endpoint
	err = w.Config.Write(func() (err error) {
		ep, err = w.Store.UpdateEndpoint(ctx, storage.EndpointChange{ID: id, Change: update, Limit: w.Limit, Audit: a})
		return err
	})
	if errors.Is(err, ErrUnchanged) {
		w.Config.Refresh() // another node may have just made the same change
		return &was, nil
	}
	if err != nil {
		return nil, err
	}
	w.Changed(context.WithoutCancel(ctx), &was, ep.UpdatedAt)
	w.Config.Refresh()
	if ep.Enabled && !was.Enabled {
		w.sealAfterEnabling(ctx, ep)
	}
	return ep, nil
}

// audited returns f, which then also saves the endpoint's previous state and completes the audit entry.
func (w *Writer) audited(f func(*surehook.Endpoint) error, was *surehook.Endpoint, a *surehook.AuditEntry, record recorder) func(*surehook.Endpoint) error {
	return func(ep *surehook.Endpoint) error {
		a.Tenant = ep.Tenant
		*was = *ep
		err := f(ep)
		if ep.Filter != was.Filter {
			ep.FilterChangedAt = w.Now()
		}
		if a.Action == "webhook.update" {
			a.Details = auditDetails(was, ep)
		}
		record(was, ep, a)
		return err
	}
}

// SaveBatch is Create and Update for many endpoints, with one reload of the configuration.
// It sets Err in each item that was refused.
func (w *Writer) SaveBatch(ctx context.Context, store storage.EndpointBatches, creates []*storage.NewEndpoint, updates []*storage.EndpointUpdate) error {
	record, err := w.History.recorder(ctx)
	if err != nil {
		return err
	}
	was := make([]surehook.Endpoint, len(updates))
	for i, u := range updates {
		u.Change = w.audited(u.Change, &was[i], u.Audit, record)
	}
	defer w.Config.Refresh() // also after an error, because the first transaction may have succeeded
	err = w.Config.Write(func() error {
		if err := store.CreateEndpoints(ctx, creates); err != nil {
			return err
		}
		return store.UpdateEndpoints(ctx, updates)
	})
	if err != nil {
		return err
	}
	var enabled []*surehook.Endpoint
	for i, u := range updates {
		if u.Err != nil {
			continue
		}
		w.Changed(context.WithoutCancel(ctx), &was[i], u.Result.UpdatedAt)
		if u.Result.Enabled && !was[i].Enabled {
			enabled = append(enabled, u.Result)
		}
	}
	if len(enabled) > 0 {
		w.Config.Refresh()
		w.sealAfterEnabling(ctx, enabled...)
	}
	return nil
}

// sealAfterEnabling keeps later events out of the period that has just ended. If it fails,
// the period is longer than necessary, until the next background replay seals it.
func (w *Writer) sealAfterEnabling(ctx context.Context, enabled ...*surehook.Endpoint) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	keys := make([]int64, len(enabled))
	for i, ep := range enabled {
		keys[i] = ep.Key
	}
	if err := w.Store.SealPeriods(ctx, keys...); err != nil {
		w.Log.Warn("cannot record the end of an endpoint's disabled period; the next replay will", "webhook_id", enabled[0].ID, "endpoints", len(enabled), "error", err)
	}
}

// auditDetails names the settings that an update changed, and the endpoint's new state. It
// leaves out their values, which may be secret.
func auditDetails(was, is *surehook.Endpoint) string {
	out := struct {
		Changed []string `json:"changed"`
		Enabled *bool    `json:"enabled,omitempty"`
		Reason  string   `json:"reason,omitempty"`
		Paused  *bool    `json:"paused,omitempty"`

		URLApplied bool `json:"url_applied,omitempty"` // the new URL needed no test
	}{Changed: Changed(was, is), URLApplied: was.URL != is.URL && (MovesWithoutTest(was, is) || is.DisabledReason == surehook.ReasonManual)}
	if was.Enabled != is.Enabled {
		out.Enabled = &is.Enabled
		out.Reason = is.DisabledReason
	}
	if was.Limits.Paused != is.Limits.Paused {
		out.Paused = &is.Limits.Paused
	}
	b, err := json.Marshal(out)
	if err != nil {
		return ""
	}
	return string(b)
}
