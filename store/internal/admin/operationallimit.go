package admin

import (
	"context"
	"log/slog"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/system/background"
)

// notice is an operational event that has yet to pass its rate limit.
type notice struct {
	Type string                   `json:"type"`
	Data surehook.OperationalData `json:"data"`

	EventKey int64 `json:"event_key,omitempty"` // set only for Svix's events about a message
}

func (n notice) emit(tx Tx, endpoint int64) error {
	if n.EventKey != 0 {
		return emitSvix(tx, endpoint, n)
	}
	return emitNative(tx, endpoint, n.Type, n.Data)
}

// rateLimit allows a number of events per endpoint and period. The newest of the
// rest is emitted when the period ends, with a count of those that it replaced.
type rateLimit struct {
	topic  string
	types  []string
	events int
	period time.Duration
}

// Windows are locked in order of endpoint and topic.
var (
	exhaustedLimit = rateLimit{"exhausted", []string{surehook.TypeDeliveryExhausted}, 10, time.Minute}
	healthLimit    = rateLimit{"health", []string{surehook.TypeEndpointFailing, surehook.TypeEndpointRecovered}, 4, 5 * time.Minute}
)

// window is the current period of a rateLimit at one endpoint.
type window struct {
	endpoint int64
	topic    string
	endsAt   time.Time
	emitted  int
	held     *notice
}

var windows = source[window]{what: "rate limit window", from: `operational_windows`, damaged: windowDamaged, columns: func(w *window) columns {
	return append(w.key(), w.state()...)
}}

// windowDamaged drops the held notice, which would otherwise fail the recording of attempts.
func windowDamaged(w *window, _ string) string { return strconv.FormatInt(w.endpoint, 10) }

func (w *window) key() columns { return columns{{"endpoint_key", &w.endpoint}, {"topic", &w.topic}} }

func (w *window) state() columns {
	return columns{{"ends_at", &w.endsAt}, {"emitted", &w.emitted}, {"held", asJSON(&w.held)}}
}

func (w *window) emitHeld(tx Tx) error {
	if w.held == nil {
		return nil
	}
	return w.held.emit(tx, w.endpoint)
}

func (l rateLimit) emit(tx Tx, endpoint int64, notices []notice) error {
	if len(notices) == 0 {
		return nil
	}
	if subject, err := subjectOf(tx, endpoint, l.types...); err != nil || subject == nil {
		return err
	}
	w, err := l.lockWindow(tx, endpoint)
	if err != nil {
		return err
	}
	for _, n := range notices {
		if w.emitted < l.events {
			w.emitted++
			if err := n.emit(tx, endpoint); err != nil {
				return err
			}
			continue
		}
		if w.held != nil {
			n.Data.Suppressed = w.held.Data.Suppressed + 1
		}
		w.held = &n
	}
	return w.key().upsert(tx, `operational_windows`, `endpoint_key, topic`, w.state())
}

// lockWindow returns an endpoint's current window, and starts one if necessary.
func (l rateLimit) lockWindow(tx Tx, endpoint int64) (*window, error) {
	now, err := tx.Now()
	if err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`INSERT INTO surehook.operational_windows (endpoint_key, topic) VALUES ($1, $2)
		ON CONFLICT (endpoint_key, topic) DO UPDATE SET topic = $2`, endpoint, l.topic); err != nil {
		return nil, err
	}
	w, err := windows.one(tx, `WHERE endpoint_key = $1 AND topic = $2`, endpoint, l.topic)
	if err != nil || now.Before(w.endsAt) {
		return w, err
	}
	return &window{endpoint: endpoint, topic: l.topic, endsAt: now.Add(l.period)}, w.emitHeld(tx)
}

const (
	sweepInterval = 2 * time.Second
	sweepBatch    = 100
	windowEnded   = `WHERE ends_at <= (SELECT surehook.clock())`
)

// WindowSweeper emits the events that rate limits held back. The zero value is ready to use.
type WindowSweeper struct {
	idleSince atomic.Pointer[time.Time]
	status    LoopStatus
}

// Job reports the failures of Sweep.
func (s *WindowSweeper) Job() background.Job { return s.status.Job("rate-limited operational events") }

// Sweep closes a batch of ended windows, unless it recently found none. The stores
// call it before they read the outbox. It does not return a failure, which must not stop
// the fan-out of other events.
func (s *WindowSweeper) Sweep(ctx context.Context, db DB, log *slog.Logger) {
	if since := s.idleSince.Load(); since != nil && time.Since(*since) < sweepInterval {
		return
	}
	found, err := readScalar[bool](ctx, db, "result", `SELECT EXISTS (SELECT 1 FROM surehook.operational_windows `+windowEnded+`)`)
	if err == nil && found {
		err = db.Write(ctx, closeWindows)
	}
	s.status.Note(err)
	if err == nil && found {
		return
	}
	if err != nil && ctx.Err() == nil {
		log.Warn("cannot emit rate-limited operational events; retrying", "error", err)
	}
	s.idleSince.Store(new(time.Now()))
}

func closeWindows(tx Tx) error {
	ended, err := windows.all(tx, windowEnded+` ORDER BY endpoint_key, topic LIMIT $1 FOR UPDATE SKIP LOCKED`, sweepBatch)
	if err != nil {
		return err
	}
	for _, w := range ended {
		if err := w.emitHeld(tx); err != nil {
			return err
		}
		if _, err := tx.Exec(`DELETE FROM surehook.operational_windows WHERE endpoint_key = $1 AND topic = $2`, w.endpoint, w.topic); err != nil {
			return err
		}
	}
	return nil
}
