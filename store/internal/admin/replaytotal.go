package admin

import (
	"cmp"
	"time"

	"github.com/surehook/surehook"
)

// maxCountedEvents limits the index entries that starting a replay reads.
const maxCountedEvents = 50_000

// estimateTotal counts the events that were accepted in a replay's time range. The endpoint's
// tenant sees the result, so only events in the endpoint's scope may affect it.
func estimateTotal(tx HistoryTx, r *surehook.Replay) (int64, error) {
	f := surehook.EventFilter{Since: r.Since, Until: r.Until}
	if r.Task != nil {
		f.Tenant = r.Task.Tenant
	}
	err := tx.Query(`SELECT tenant, partner FROM surehook.endpoints WHERE key = $1`, []any{r.EndpointKey}, []any{&f.Tenant, &f.Partner}, func() {})
	if err != nil {
		return 0, err
	}
	f.Partner = cmp.Or(f.Partner, r.Partner)
	t, err := eventTimeline(tx, f, 0)
	if err != nil {
		return 0, err
	}
	lastCounted, counted, err := t.reach(tx, maxCountedEvents)
	if err != nil {
		return 0, err
	}
	if counted < maxCountedEvents {
		return int64(counted), nil
	}
	return extrapolate(tx, t, lastCounted)
}

// extrapolate assumes that all events of a timeline arrived at the rate of the newest
// maxCountedEvents. It uses times, because the distance between keys depends on other tenants.
func extrapolate(tx HistoryTx, newestFirst timeline, lastCounted int64) (int64, error) {
	oldestFirst := newestFirst
	oldestFirst.ascending = true
	var times []time.Time
	for _, t := range []timeline{newestFirst, newestFirst.after(lastCounted + 1), oldestFirst} {
		first, err := events.first(events.along(tx, t, 1))
		if err != nil {
			return 0, err
		}
		times = append(times, first.CreatedAt)
	}
	counted := max(times[0].Sub(times[1]), time.Millisecond)
	whole := max(times[0].Sub(times[2]), counted)
	return int64(maxCountedEvents * float64(whole) / float64(counted)), nil
}
