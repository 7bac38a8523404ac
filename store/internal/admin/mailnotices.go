package admin

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// mailActive holds while some node sends email. Other installations store no notices.
const mailActive = `EXISTS (SELECT 1 FROM surehook.counters WHERE name = 'mail_until' AND value > surehook.clock())`

// reportedByMail holds for an endpoint e whose owner may have been told of a failure.
const reportedByMail = `(EXISTS (SELECT 1 FROM surehook.mail_endpoints m WHERE m.endpoint_key = e.key)
	OR EXISTS (SELECT 1 FROM surehook.mail_notices n WHERE n.endpoint_key = e.key))`

// addMailNotice stores a notice for those of the locked endpoints that match a condition.
// It only appends, so that recording attempts never waits for the mail queue.
func addMailNotice(tx Tx, keys []int64, n storage.HealthNotice, condition string) error {
	encoded, err := json.Marshal(n)
	if err != nil {
		return fmt.Errorf("encoding a notice: %w", err)
	}
	_, err = tx.Exec(`INSERT INTO surehook.mail_notices (endpoint_key, notice) SELECT e.key, $2 FROM surehook.endpoints e
		WHERE e.key = ANY($1::bigint[]) AND e.url <> '' AND substr(e.id, 1, 4) <> 'sen_' AND `+mailActive+` AND `+condition, keys, string(encoded))
	return err
}

func failureNotice(state storage.HealthState, cause *surehook.Attempt, since time.Time) storage.HealthNotice {
	return storage.HealthNotice{State: state, At: cause.CreatedAt, Since: since, Code: cause.Code, HTTPStatus: cause.HTTPStatus}
}

// addHealthNotices stores the notices of a batch. It runs no statement if there are none.
// A request that was in flight when its endpoint was disabled causes none.
func addHealthNotices(tx Tx, tallies Tallies) error {
	var resumed []int64
	var latest time.Time
	for key, t := range tallies {
		if t.startedFailing != nil {
			if err := addMailNotice(tx, []int64{key}, *t.startedFailing, `e.enabled = true`); err != nil {
				return err
			}
		}
		if !t.resumed {
			continue
		}
		resumed = append(resumed, key)
		if t.success.CreatedAt.After(latest) {
			latest = t.success.CreatedAt
		}
	}
	if len(resumed) == 0 {
		return nil
	}
	return addMailNotice(tx, resumed, storage.HealthNotice{State: storage.Recovered, At: latest}, `e.enabled = true AND `+reportedByMail)
}

// The priorities of an endpoint's unreported state.
const (
	nothingToReport = iota
	changeToReport
	disablingToReport
)

// mailEndpoint is what an endpoint's notices amount to, however many there were.
type mailEndpoint struct {
	key          int64
	tenant       string
	reported     string // empty if the owner knows of no failure
	latest       storage.HealthNotice
	disabling    *storage.HealthNotice
	priority     int
	pendingSince time.Time
}

func (m *mailEndpoint) id() columns { return columns{{"endpoint_key", &m.key}} }

func (m *mailEndpoint) state() columns {
	return columns{
		{"tenant", &m.tenant}, {"state", (*string)(&m.latest.State)}, {"reported", &m.reported}, {"latest", asJSON(&m.latest)}, {"disabling", asJSON(&m.disabling)},
		{"priority", &m.priority}, {"pending_since", &m.pendingSince},
	}
}

var mailEndpoints = source[mailEndpoint]{what: "endpoint", from: `mail_endpoints`, columns: func(m *mailEndpoint) columns {
	return append(m.id(), m.state()...)
}, damaged: func(m *mailEndpoint, _ string) string { return strconv.FormatInt(m.key, 10) }}

// apply adds a notice. A failure that ends before it is reported is not reported at
// all, but a disabling always is.
func (m *mailEndpoint) apply(n storage.HealthNotice, now time.Time) {
	if n.State == storage.Recovered {
		n.Since = m.latest.Since
	}
	m.latest = n
	if n.State == storage.Disabled {
		m.disabling = &n
	}
	if m.priority == nothingToReport {
		m.pendingSince = now
	}
	known := storage.HealthState(m.reported)
	if known == "" {
		known = storage.Recovered
	}
	switch {
	case m.disabling != nil:
		m.priority = disablingToReport
	case n.State != known:
		m.priority = changeToReport
	default:
		m.priority = nothingToReport
	}
}

// save stores the state, or deletes it once the owner knows that the endpoint is healthy.
func (m *mailEndpoint) save(tx Tx) error {
	if m.priority == nothingToReport && m.latest.State == storage.Recovered {
		_, err := tx.Exec(`DELETE FROM surehook.mail_endpoints WHERE endpoint_key = $1`, m.key)
		return err
	}
	return m.id().upsert(tx, mailEndpoints.from, `endpoint_key`, m.state())
}

const noticeBatch = 200

type storedNotice struct {
	id, endpoint int64
	tenant       string
	notice       storage.HealthNotice
}

var storedNotices = source[storedNotice]{
	from: `mail_notices n LEFT JOIN surehook.endpoints e ON e.key = n.endpoint_key`,
	columns: func(n *storedNotice) columns {
		return columns{{"n.id", &n.id}, {"n.endpoint_key", &n.endpoint}, {"e.tenant", &n.tenant}, {"n.notice", asJSON(&n.notice)}}
	},
	damaged: func(n *storedNotice, _ string) string { return strconv.FormatInt(n.id, 10) },
}

// foldNotices applies a batch of notices to their endpoints' states, and returns their number.
func foldNotices(tx Tx) (int, error) {
	now, err := tx.Now()
	if err != nil {
		return 0, err
	}
	notices, err := storedNotices.all(tx, `ORDER BY n.id LIMIT $1`, noticeBatch)
	if err != nil {
		return 0, err
	}
	var ids, keys []int64
	states := map[int64]*mailEndpoint{}
	for _, n := range notices {
		ids = append(ids, n.id)
	}
	notices = slices.DeleteFunc(notices, func(n *storedNotice) bool { return n.notice.State == "" }) // damaged
	for _, n := range notices {
		keys = append(keys, n.endpoint)
		states[n.endpoint] = &mailEndpoint{key: n.endpoint, tenant: n.tenant}
	}
	stored, err := mailEndpoints.all(tx, `WHERE endpoint_key = ANY($1::bigint[])`, keys)
	if err != nil {
		return 0, err
	}
	for _, m := range stored {
		states[m.key] = m
	}
	for _, n := range notices {
		states[n.endpoint].apply(n.notice, now)
	}
	for _, m := range states {
		if err := m.save(tx); err != nil {
			return 0, err
		}
	}
	_, err = tx.Exec(`DELETE FROM surehook.mail_notices WHERE id = ANY($1::bigint[])`, ids)
	return len(ids), err
}
