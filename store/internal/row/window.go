package row

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// WindowStart stands for storage.Window.Start of the event e in a statement that is
// passed to InWindow.
const WindowStart = `{window start}`

// eventStart is surehook.Event.Start of the event e.
const eventStart = `(CASE WHEN e.deliver_at > e.created_at THEN e.deliver_at ELSE e.created_at END)`

// InWindow replaces WindowStart in a statement.
func InWindow(sql string, w storage.Window) string {
	start := `e.occurred_at`
	if w.FromAcceptance {
		start = `(CASE WHEN ` + eventStart + ` > e.occurred_at THEN ` + eventStart + ` ELSE e.occurred_at END)`
	}
	return strings.ReplaceAll(sql, WindowStart, start)
}

// WindowMillis returns a duration of a storage.Window in milliseconds. Zero, which means
// no limit, becomes a number that no age reaches and that SQL can still calculate with.
func WindowMillis(d time.Duration) int64 {
	if d == 0 {
		return math.MaxInt64 / 4
	}
	return d.Milliseconds()
}

// SearchFrom returns the time at which a replay starts to read every event. An event that
// was accepted long before it can match only by its occurred_at, which has its own index.
// A scheduled event can be accepted well before its window starts.
func SearchFrom(f storage.ReplayFilter) time.Time {
	if earliest := f.Horizon.Add(-surehook.MaxScheduleAhead); earliest.After(f.Since) {
		return earliest
	}
	return f.Since
}

// WindowTime returns the Unix millisecond as of which a replay's window is applied, unless the
// store's clock is earlier. It comes from the caller's Horizon, so a background job keeps its
// window through downtime and clock steps.
func WindowTime(f storage.ReplayFilter) int64 {
	if f.Horizon.IsZero() || f.Window.Most == 0 {
		return math.MaxInt64
	}
	return f.Horizon.Add(f.Window.Most).UnixMilli()
}

// EventScope stands for the conditions that restrict the event e to a replay's tenant and
// partner, in a statement that is passed to InScope. Each condition starts with AND.
const EventScope = `{event scope}`

// InScope replaces EventScope in a statement, and appends the arguments that it needs.
// marker is the character that starts a numbered parameter.
func InScope(sql string, args []any, marker string, scope surehook.Viewer) (string, []any) {
	var conditions string
	restrict := func(column, value string) {
		if value != "" {
			args = append(args, value)
			// The second condition admits the partial index.
			conditions += fmt.Sprintf(` AND e.%[1]s = %[2]s%[3]d AND e.%[1]s <> ''`, column, marker, len(args))
		}
	}
	restrict("tenant", scope.Tenant)
	restrict("partner", scope.Partner)
	return strings.ReplaceAll(sql, EventScope, conditions), args
}
