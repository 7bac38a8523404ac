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
	free, locked := m.unsavedKeys()
	return m.saveKeys(context.Background(), append(free, locked...)) // the last save waits for the lock
}

// errLocked means that a batch was not stored, and that its counts are unsaved again.
var errLocked = storage.Locked(errors.New("another database session has locked a tenant's usage"))

// save stores the counts that exist when it starts, and the notices that they cause.
func (m *Meter) save() error {
	free, locked := m.unsavedKeys()
	groups := slices.AppendSeq([][]storage.TenantDay{free}, slices.Chunk(locked, 1))
	return m.saveAroundLocks(groups...)
}

// unsavedKeys separates the keys that met a lock in the last save, and forgets that they did.
func (m *Meter) unsavedKeys() (free, locked []storage.TenantDay) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for key := range m.unsaved {
		if !slices.Contains(m.locked, key) {
			free = append(free, key)
		}
	}
	locked = m.locked
	m.locked = nil
	return free, locked
}

// saveAroundLocks saves each group by itself, and finds the locked keys by bisection.
func (m *Meter) saveAroundLocks(groups ...[]storage.TenantDay) (locked error) {
	for _, keys := range groups {
		err := m.saveKeys(storage.Impatient(context.Background()), keys)
		switch {
		case !errors.Is(err, errLocked):
		case len(keys) > 1:
			err = m.saveAroundLocks(keys[:len(keys)/2], keys[len(keys)/2:])
		default:
			m.mu.Lock()
			m.locked = append(m.locked, keys...)
			m.mu.Unlock()
		}
		if errors.Is(err, errLocked) {
			locked = err
		} else if err != nil {
			return err
		}
	}
	return locked
}

func (m *Meter) saveKeys(ctx context.Context, keys []storage.TenantDay) error {
	for {
		rest, done, err := m.saveBatch(ctx, keys)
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
func (m *Meter) saveBatch(ctx context.Context, keys []storage.TenantDay) (rest []storage.TenantDay, done bool, err error) {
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
	totals, err := m.opt.Store.Add(ctx, batch) // the store limits the time of a write
	if storage.IsLocked(err) && !repeated {
		m.returnBatch()
		return nil, false, errLocked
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
