package engine

import (
	"context"
	"crypto/rand"
	"errors"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/intake"
	"github.com/surehook/surehook/engine/internal/meter"
	"github.com/surehook/surehook/internal/core/storage"
)

// WithoutQuota returns a context with which Publish and Enqueue accept events whatever their
// tenants' quotas. They still count as usage. Use it for events that a refusal would lose.
func WithoutQuota(ctx context.Context) context.Context {
	return intake.WithoutQuota(ctx)
}

func checkDefaultQuota(quota *surehook.Quota, caps *storage.Capabilities) error {
	if *quota != (surehook.Quota{}) && caps.Usage == nil {
		return errors.New("DefaultQuota requires the SQLite or PostgreSQL store")
	}
	return quota.Validate()
}

func (e *Engine) newMeter() *meter.Meter {
	store := e.caps.Usage
	if store == nil {
		store = unmetered{}
	}
	return meter.New(meter.Options{Store: store, Writer: rand.Text(), Default: e.opt.DefaultQuota, Partner: e.index.Partner,
		Noticed: e.jobs.wakeOutbox, Now: e.now, Logger: e.log})
}

// unmetered discards the usage of a custom store, and knows no quotas.
type unmetered struct{ storage.Usage }

func (unmetered) Add(context.Context, *storage.UsageBatch) (storage.UsageTotals, error) {
	return storage.UsageTotals{}, nil
}

func (unmetered) Quotas(context.Context, []string) (map[string]*surehook.Quota, error) {
	return map[string]*surehook.Quota{}, nil
}
