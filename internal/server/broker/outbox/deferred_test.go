package outbox

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/testkit"
)

// deferredModel applies random operations to deferredRows, and knows what should be deferred.
type deferredModel struct {
	t        *testing.T
	random   *rand.Rand
	deferred deferredRows
	waiting  []row // in the order in which they were deferred
	owners   map[string][]sources.OwnerKey
	locked   map[sources.OwnerKey]bool
}

func newDeferredModel(t *testing.T, seed uint64) *deferredModel {
	return &deferredModel{t: t, random: rand.New(rand.NewPCG(seed, 0)), owners: map[string][]sources.OwnerKey{}, locked: map[sources.OwnerKey]bool{}}
}

func eachDeferredModel(t *testing.T, test func(m *deferredModel)) {
	for seed := range testkit.Size[uint64](40, 1000) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { test(newDeferredModel(t, seed)) })
	}
}

func (m *deferredModel) anyOwner() sources.OwnerKey {
	return sources.OwnerKey{Tenant: strconv.Itoa(m.random.IntN(2)), Owner: strconv.Itoa(m.random.IntN(4))}
}

// addRows defers rows that have up to two owners. They are large, so that a round has several batches.
func (m *deferredModel) addRows(count int) {
	for range count {
		r := newRow(strconv.Itoa(len(m.owners)), "")
		r.size = m.random.IntN(batchBytes / 2)
		var owners []sources.OwnerKey
		for range m.random.IntN(3) {
			owners = append(owners, m.anyOwner())
		}
		m.owners[r.key] = owners
		m.waiting = append(m.waiting, r)
		m.deferRow(r)
	}
}

func (m *deferredModel) deferRow(r row) {
	m.deferred.add(r, &sources.Deferral{Cause: sources.ErrBehind, Owners: m.owners[r.key]})
}

func (m *deferredModel) remove(r row) {
	m.deferred.remove(r)
	m.waiting = slices.DeleteFunc(m.waiting, func(w row) bool { return w.key == r.key })
}

func (m *deferredModel) hasOwnerIn(r row, set map[sources.OwnerKey]bool) bool {
	return slices.ContainsFunc(m.owners[r.key], func(o sources.OwnerKey) bool { return set[o] })
}

// retry settles the next batch as the store would: a row stays if its owner is locked, or has
// an earlier row in the batch that stays.
func (m *deferredModel) retry() []row {
	batch := m.deferred.nextBatch()
	if (len(batch) == 0) != (len(m.waiting) == 0) {
		m.t.Fatalf("the batch has %d of %d deferred rows, want it empty exactly if none is deferred", len(batch), len(m.waiting))
	}
	closed := map[sources.OwnerKey]bool{}
	for _, r := range batch {
		if !m.hasOwnerIn(r, m.locked) && !m.hasOwnerIn(r, closed) {
			m.expectFirstOfItsOwners(r)
			m.remove(r)
			continue
		}
		m.deferRow(r)
		for _, owner := range m.owners[r.key] {
			closed[owner] = true
		}
	}
	return batch
}

func (m *deferredModel) expectFirstOfItsOwners(r row) {
	earlier := map[sources.OwnerKey]bool{}
	for _, w := range m.waiting {
		if w.key == r.key {
			if m.hasOwnerIn(r, earlier) {
				m.t.Fatalf("row %s was stored, want it to wait for an earlier row of its owners %v", r.number, m.owners[r.key])
			}
			return
		}
		for _, owner := range m.owners[w.key] {
			earlier[owner] = true
		}
	}
	m.t.Fatalf("row %s was retried, want only rows that are still deferred", r.number)
}

// step applies one random operation.
func (m *deferredModel) step() {
	switch m.random.IntN(6) {
	case 0:
		m.addRows(m.random.IntN(15))
	case 1, 2:
		m.locked[m.anyOwner()] = m.random.IntN(3) == 0
	case 3:
		if len(m.waiting) > 0 { // an operator deletes a row
			m.remove(m.waiting[m.random.IntN(len(m.waiting))])
		}
	default:
		m.retry()
	}
}

// unblocked returns the rows that neither have a locked owner, nor follow such a row through their owners.
func (m *deferredModel) unblocked() (rows []row) {
	closed := map[sources.OwnerKey]bool{}
	for _, r := range m.waiting {
		if !m.hasOwnerIn(r, m.locked) && !m.hasOwnerIn(r, closed) {
			rows = append(rows, r)
			continue
		}
		for _, owner := range m.owners[r.key] {
			closed[owner] = true
		}
	}
	return rows
}

func TestDeferredRowsKeepTheOrderOfTheirOwners(t *testing.T) {
	eachDeferredModel(t, func(m *deferredModel) {
		for range 300 {
			m.step()
			if got := m.deferred.count(); got != len(m.waiting) {
				m.t.Fatalf("%d rows are deferred, want %d", got, len(m.waiting))
			}
		}
		want := map[sources.OwnerKey]bool{}
		for _, r := range m.waiting {
			for _, owner := range m.owners[r.key] {
				want[owner] = true
			}
		}
		if got := m.deferred.owners(); !maps.Equal(got, want) {
			m.t.Errorf("new rows wait for the owners %v, want %v", got, want)
		}
		clear(m.locked)
		for range len(m.waiting) + 1 {
			m.retry()
		}
		if len(m.waiting) > 0 {
			m.t.Errorf("%d rows are still deferred, want none once no owner is locked", len(m.waiting))
		}
	})
}

// A round ends when a row is tried again.
func TestEveryUnblockedRowHasATurnInARound(t *testing.T) {
	eachDeferredModel(t, func(m *deferredModel) {
		m.addRows(60)
		for range 1 + m.random.IntN(3) {
			m.locked[m.anyOwner()] = true
		}
		tried := map[string]bool{}
		for unblocked := m.unblocked(); len(unblocked) > 0; unblocked = m.unblocked() {
			for _, r := range m.retry() {
				if tried[r.key] {
					m.t.Fatalf("row %s had a second turn, want row %s to have its first", r.number, unblocked[0].number)
				}
				tried[r.key] = true
			}
		}
	})
}

func TestSmallDeferredRowsAreRetriedInBoundedBatches(t *testing.T) {
	var deferred deferredRows
	for i := range batchRows + 1 {
		deferred.add(newRow(strconv.Itoa(i), ""), &sources.Deferral{Cause: sources.ErrSlowValidation})
	}
	for i, want := range []int{batchRows, 1, batchRows} {
		if got := len(deferred.nextBatch()); got != want {
			t.Errorf("batch %d has %d rows, want %d", i+1, got, want)
		}
	}
}
