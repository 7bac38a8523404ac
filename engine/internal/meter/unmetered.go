package meter

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// unmetered discards the usage of a custom store, and knows no quotas.
type unmetered struct{ storage.Usage }

func (unmetered) Add(context.Context, *storage.UsageBatch) (storage.UsageTotals, error) {
	return storage.UsageTotals{}, nil
}

func (unmetered) Quotas(context.Context, []string) (map[string]*surehook.Quota, error) {
	return map[string]*surehook.Quota{}, nil
}
