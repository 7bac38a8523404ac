// Package meter counts each tenant's daily usage in memory, adds the counts to the store
// every few seconds, and enforces quotas. See docs/adr/0033-usage.md.
package meter

import (
	"log/slog"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// Options configure a Meter. All fields but Default are required.
type Options struct {
	Store   storage.Usage
	Writer  string         // identifies this Meter among all that ever use the store
	Default surehook.Quota // for the limits that a tenant does not set
	Partner func(tenant string) string
	Noticed func() // called after operational events may have been added to the outbox
	Now     func() time.Time
	Logger  *slog.Logger
}

// Meter is safe for concurrent use.
type Meter struct {
	opt      Options
	defaults limits

	// pass is held for a whole save, so that Close sees the counts that another save has put back.
	pass sync.Mutex
	// saving is locked for a write to the store. It is read-locked while an account is
	// loaded, so that the stored counts and the unsaved ones neither overlap nor leave a gap.
	saving sync.RWMutex

	mu       sync.Mutex
	unsaved  map[storage.TenantDay][]storage.UsageRow // one row for each partner
	notices  []storage.QuotaNotice                    // unsaved too
	batch    *storage.UsageBatch                      // sent to the store, and not confirmed yet
	refused  []refusedKey                             // in the last save
	sequence int64
	timer    *time.Timer // nil unless a save is scheduled or running
	closed   bool

	quotas   map[string]limits
	accounts map[storage.TenantDay]*account // of tenants with a limit
	today    storage.Day                    // the latest day that has an account
	settled  chan struct{}                  // closed when a reservation ends; nil if no publisher waits
}

// New returns a Meter. It has no goroutine while all counts are saved.
func New(opt Options) *Meter {
	return &Meter{
		opt:      opt,
		defaults: limits{}.with(&opt.Default),
		unsaved:  map[storage.TenantDay][]storage.UsageRow{},
		quotas:   map[string]limits{},
		accounts: map[storage.TenantDay]*account{},
	}
}

// Charge is the usage of one event.
type Charge struct {
	Event      *surehook.Event
	Deliveries int
	// Undecided lists the endpoints among Deliveries whose filter may still reject the event.
	Undecided []*surehook.Endpoint
	// Queued means that the event went to the outbox. It is counted when it leaves it.
	Queued bool
	// TestData means that the event is a test with data from its caller. Only its bytes count.
	TestData bool
}

func (c Charge) free() bool { return !c.TestData && !storage.Metered(c.Event) }

func (c Charge) counts() storage.UsageCounts {
	if c.TestData {
		return storage.UsageCounts{Bytes: int64(len(c.Event.Data))}
	}
	return storage.UsageCounts{Events: 1, Bytes: int64(len(c.Event.Data)), Deliveries: int64(c.Deliveries)}
}

// certain returns the part of a quota that the event uses whatever its filters decide.
func (c Charge) certain() limits {
	counts := c.counts()
	counts.Deliveries -= min(int64(len(c.Undecided)), counts.Deliveries)
	return limited(counts)
}

// Settle ends a reservation, and counts the events that were accepted on its day.
func (m *Meter) Settle(r Reservation, accepted []Charge) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range accepted {
		if c.free() {
			continue
		}
		key := storage.TenantDay{Tenant: c.Event.Tenant, Day: r.day}
		a := m.accounts[key]
		if !c.Queued {
			m.add(key, c.Event.Partner, c.counts())
		}
		if a != nil {
			a.accept(c, m.opt.Now)
		}
	}
	m.release(r)
}

// Verdict receives a filter's verdict on a queued delivery. It takes a rejected delivery
// off the day on which its event was accepted. Report a rejection only once.
func (m *Meter) Verdict(ev *surehook.Event, d storage.Delivery, rejected bool) {
	if !storage.Metered(ev) || d.FirstAttempt > 1 { // a replay was not counted
		return
	}
	key := storage.TenantDay{Tenant: ev.Tenant, Day: storage.DayOf(ev.CreatedAt)}
	m.mu.Lock()
	defer m.mu.Unlock()
	var change storage.UsageCounts
	if rejected {
		change.Deliveries = -1
		m.add(key, ev.Partner, change)
	}
	if a := m.accounts[key]; a != nil {
		a.used = a.used.plus(limited(change))
		delete(a.undecided, deliveryKey{event: ev.Key, endpoint: d.EndpointKey})
	}
}

// CountAttempt counts one delivery attempt of an event, unless it ended the delivery without a request.
func (m *Meter) CountAttempt(ev *surehook.Event, a *surehook.Attempt) {
	unsent := a.Code.Final() && a.HTTPStatus == 0
	if unsent || !storage.Metered(ev) {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.add(storage.TenantDay{Tenant: ev.Tenant, Day: storage.DayOf(a.CreatedAt)}, ev.Partner, storage.UsageCounts{Attempts: 1})
}

// CountEnds applies changes to the delivery report.
func (m *Meter) CountEnds(changes []storage.EndChange) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range changes {
		c := &changes[i]
		m.unsavedRow(c.TenantDay, c.Partner).Report.Count(c)
	}
}

func (m *Meter) add(key storage.TenantDay, partner string, counts storage.UsageCounts) {
	row := m.unsavedRow(key, partner)
	row.UsageCounts = row.Plus(counts)
}

// unsavedRow finds or creates a row. The result is valid until the next call.
func (m *Meter) unsavedRow(key storage.TenantDay, partner string) *storage.UsageRow {
	rows := m.unsaved[key]
	for i := range rows {
		if rows[i].Partner == partner {
			return &rows[i]
		}
	}
	key = owned(key)
	rows = append(rows, storage.UsageRow{TenantDay: key, Partner: partner})
	m.unsaved[key] = rows
	m.scheduleSave()
	return &rows[len(rows)-1]
}

// sum adds up the rows of a tenant's day.
func sum(rows []storage.UsageRow, key storage.TenantDay) (total storage.UsageCounts) {
	for _, r := range rows {
		if r.TenantDay == key {
			total = total.Plus(r.UsageCounts)
		}
	}
	return total
}
