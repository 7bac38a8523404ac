package meter

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

const (
	// saveInterval leaves a slow write 3 s of the 5 s that the stored counts may lag.
	saveInterval = 2 * time.Second
	// batchRows keeps a transaction short, because SQLite's publishers wait for it.
	batchRows = 500
)

func (m *Meter) scheduleSave() {
	if m.timer == nil && !m.closed {
		m.timer = time.AfterFunc(saveInterval, m.saveOnTimer)
	}
}

func (m *Meter) saveOnTimer() {
	m.pass.Lock()
	err := m.save()
	m.pass.Unlock()
	if surehook.CodeOf(err) == surehook.Stopping {
		return // the store is closed
	}
	if err != nil {
		m.opt.Logger.Warn("cannot save usage; retrying", "error", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.timer = nil
	if m.hasUnsaved() {
		m.scheduleSave()
	}
}

func (m *Meter) hasUnsaved() bool {
	return m.batch != nil || len(m.unsaved) > 0 || len(m.notices) > 0
}

// Close saves the remaining counts. Later ones are saved only by another call of Close.
func (m *Meter) Close() error {
	m.mu.Lock()
	m.closed = true
	if m.timer != nil {
		m.timer.Stop()
	}
	m.mu.Unlock()
	m.pass.Lock()
	defer m.pass.Unlock()
	if err := m.save(); !storage.IsLocked(err) {
		return err
	}
	free, refused := m.unsavedKeys()
	return m.saveKeys(append(free, refused...), false) // the last save waits for the lock
}

// refusedError is for a batch that was certainly not stored, perhaps because of one of its rows.
// Its counts are unsaved again.
type refusedError struct{ error }

func (e refusedError) Unwrap() error { return e.error }

// isRefusal excludes an outage, after which it is unknown whether the batch was stored.
func isRefusal(err error) bool {
	if storage.IsLocked(err) {
		return true
	}
	known, ok := errors.AsType[*surehook.Error](err)
	return ok && known.Code == surehook.Internal
}

// Check fails while the store refuses a tenant's counts. The store itself reports a lock.
func (m *Meter) Check(context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, key := range m.refused {
		if !key.locked {
			return surehook.Errorf(surehook.Unavailable, "the store refuses the usage counts of the tenant %q; check its rows in the table usage_days", key.Tenant)
		}
	}
	return nil
}

// refusedKey is a key that the store has refused in a batch of its own.
type refusedKey struct {
	storage.TenantDay
	locked bool
}

// save stores the counts that exist when it starts, and the notices that they cause.
func (m *Meter) save() error {
	free, refused := m.unsavedKeys()
	groups := slices.AppendSeq([][]storage.TenantDay{free}, slices.Chunk(refused, 1))
	var found []refusedKey
	err := m.saveGroups(&found, groups...)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refused = found
	return err
}

// unsavedKeys separates the keys that the store refused in the last save.
func (m *Meter) unsavedKeys() (free, refused []storage.TenantDay) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, key := range m.refused {
		refused = append(refused, key.TenantDay)
	}
	for key := range m.unsaved {
		if !slices.Contains(refused, key) {
			free = append(free, key)
		}
	}
	return free, refused
}

// saveGroups saves each group by itself, and finds the refused keys by bisection.
func (m *Meter) saveGroups(found *[]refusedKey, groups ...[]storage.TenantDay) (refusal error) {
	for _, keys := range groups {
		err := m.saveKeys(keys, true)
		switch {
		case !errors.As(err, new(refusedError)):
		case len(keys) > 1:
			err = m.saveGroups(found, keys[:len(keys)/2], keys[len(keys)/2:])
		case len(keys) == 1:
			*found = append(*found, refusedKey{TenantDay: keys[0], locked: storage.IsLocked(err)})
		}
		if errors.As(err, new(refusedError)) {
			refusal = err
		} else if err != nil {
			return err
		}
	}
	return refusal
}

func (m *Meter) saveKeys(keys []storage.TenantDay, noWait bool) error {
	for {
		rest, done, err := m.saveBatch(keys, noWait)
		if err != nil {
			return err
		}
		if done {
			return nil
		}
		keys = rest
	}
}

// saveBatch repeats the unconfirmed batch, or else stores a new one with some of the keys.
func (m *Meter) saveBatch(keys []storage.TenantDay, noWait bool) (rest []storage.TenantDay, done bool, err error) {
	m.saving.Lock()
	defer m.saving.Unlock()
	repeated := m.batch != nil // an earlier try may have stored it
	batch, rest := m.nextBatch(keys)
	if batch == nil {
		return nil, true, nil
	}
	for i := range batch.Notices {
		batch.Notices[i].Partner = m.opt.Partner(batch.Notices[i].Tenant)
	}
	batch.NoWait = noWait
	totals, err := m.opt.Store.AddUsage(context.Background(), batch) // the store limits the time of a write
	if isRefusal(err) && !repeated {
		m.returnBatch()
		return nil, false, refusedError{err}
	}
	if err != nil {
		return nil, false, err
	}
	if len(batch.Notices) > 0 {
		m.opt.Noticed()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.batch = nil
	for _, key := range batch.Watched {
		m.reportUsage(key, m.updateAccount(key, totals[key]))
	}
	return rest, false, nil
}

// returnBatch undoes nextBatch, for a batch that was certainly not stored.
func (m *Meter) returnBatch() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, row := range m.batch.Rows {
		m.add(row.TenantDay, row.Partner, row.UsageCounts)
		m.unsavedRow(row.TenantDay, row.Partner).Report.Merge(row.Report)
	}
	m.notices = append(m.notices, m.batch.Notices...)
	m.batch = nil
}

func (m *Meter) nextBatch(keys []storage.TenantDay) (_ *storage.UsageBatch, rest []storage.TenantDay) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.batch != nil {
		return m.batch, keys
	}
	batch := &storage.UsageBatch{Writer: m.opt.Writer, Sequence: m.sequence + 1}
	for ; len(keys) > 0 && len(batch.Rows) < batchRows; keys = keys[1:] {
		key := keys[0]
		batch.Rows = append(batch.Rows, m.unsaved[key]...)
		delete(m.unsaved, key)
		if _, hasLimit := m.limitsOf(key.Tenant); hasLimit {
			batch.Watched = append(batch.Watched, key)
		}
	}
	n := min(len(m.notices), batchRows)
	batch.Notices = m.notices[:n:n]
	m.notices = m.notices[n:]
	if len(batch.Rows)+len(batch.Notices) == 0 {
		return nil, nil
	}
	m.sequence++
	m.batch = batch
	return batch, keys
}
