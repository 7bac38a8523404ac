package row

import (
	"strings"
	"time"

	"github.com/surehook/surehook"
)

// WindowStart stands for surehook.Window.Start of the event e in a statement that is
// passed to InWindow.
const WindowStart = `{window start}`

// InWindow replaces WindowStart in a statement.
func InWindow(sql string, w surehook.Window) string {
	start := `e.occurred_at`
	if w.FromAcceptance {
		start = `(CASE WHEN e.created_at > e.occurred_at THEN e.created_at ELSE e.occurred_at END)`
	}
	return strings.ReplaceAll(sql, WindowStart, start)
}

// SearchFrom returns the time at which a replay starts to read every event. An event that
// was accepted long before it can match only by its occurred_at, which has its own index.
func SearchFrom(f surehook.ReplayFilter) time.Time {
	if f.Horizon.After(f.Since) {
		return f.Horizon
	}
	return f.Since
}
