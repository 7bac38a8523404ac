package retention

import (
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

// Payloads erases the payloads of messages whose own retention period has ended. Like the
// deletion of an event, that ends its pending deliveries.
func (p *Pruner) Payloads(ctx context.Context) error {
	var after storage.ExpiredPayload
	erased := 0
	err := p.pass(ctx, "", func(req storage.PruneRequest, now time.Time) (storage.Pruned, error) {
		found, err := p.opt.Store.ExpiredPayloads(ctx, now, after)
		if err != nil || len(found) == 0 {
			return storage.Pruned{}, err
		}
		after = found[len(found)-1]
		n, ended, err := p.erasePayloads(ctx, found, now, req)
		erased += n
		return storage.Pruned{More: true, Expired: ended}, err
	})
	if erased == 0 {
		return err
	}
	p.opt.Logger.Info("erased expired payloads", "events", erased)
	if err := p.opt.Store.Scrub(ctx); err != nil { // a backup is running, and the store's own checkpoint will follow it
		p.opt.Logger.Debug("cannot clear expired payloads from the write-ahead log yet", "error", err)
	}
	return err
}

// erasePayloads leaves out the payloads that only look old because the clock was behind.
// ended counts their pending deliveries by endpoint.
func (p *Pruner) erasePayloads(ctx context.Context, found []storage.ExpiredPayload, now time.Time, req storage.PruneRequest) (erased int, ended map[int64]int, err error) {
	misdated, err := p.opt.Checkpoints.backdated(ctx)
	if err != nil {
		return 0, nil, err
	}
	var keys []int64
	ended = map[int64]int{}
	for _, payload := range found {
		backdated := payload.OccurredAt.After(misdated.From) && payload.OccurredAt.Before(misdated.To)
		if backdated && misdated.kept(now.Add(-payload.End.Sub(payload.OccurredAt))) {
			continue
		}
		keys = append(keys, payload.Event)
		for _, endpoint := range payload.Pending {
			ended[endpoint]++
		}
	}
	if len(keys) == 0 || req.Outdated() {
		return 0, nil, nil
	}
	slices.Sort(keys)
	if err := p.opt.Erase(ctx, keys); err != nil {
		return 0, nil, err
	}
	return len(keys), ended, nil
}
