package membership

import (
	"strconv"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

// Limits are the settings by which a node deletes data or ends deliveries. Zero means no limit.
// In a cluster, each has the most generous value that any registered node names.
type Limits struct {
	Retain, AuditRetain, KeepSentinels, SessionIdle time.Duration
	InboxEvents, InboxBytes, SentinelQueue          int64
}

// limit is one field of a Limits.
type limit struct {
	flag     string
	value    *int64
	duration bool
}

const retainFlag = "retain"

// periods returns the retention periods, which the store remembers.
func (l *Limits) periods() []limit {
	return []limit{
		{retainFlag, (*int64)(&l.Retain), true},
		{"audit-retain", (*int64)(&l.AuditRetain), true},
		{"keep-sentinels", (*int64)(&l.KeepSentinels), true},
	}
}

func (l *Limits) fields() []limit {
	return append(l.periods(), []limit{
		{"session-idle", (*int64)(&l.SessionIdle), true},
		{"inbox-events", &l.InboxEvents, false},
		{"inbox-bytes", &l.InboxBytes, false},
		{"sentinel-queue", &l.SentinelQueue, false},
	}...)
}

func (f limit) String() string {
	const day = 24 * time.Hour
	d := time.Duration(*f.value)
	switch {
	case *f.value == 0:
		return "unlimited"
	case !f.duration:
		return strconv.FormatInt(*f.value, 10)
	case d%day == 0:
		return strconv.FormatInt(int64(d/day), 10) + "d"
	}
	return d.String()
}

// exceeds reports whether the limit a keeps more than b.
func exceeds(a, b int64) bool {
	if b == 0 {
		return false
	}
	return a == 0 || a > b
}

// widenedBy returns the limits, raised to those that the entries name.
func (l Limits) widenedBy(entries []storage.NodeEntry) Limits {
	for _, field := range l.fields() {
		for _, entry := range entries {
			_, named := entry.Settings[field.flag]
			if value, stated := entry.Limits[field.flag]; named && stated && exceeds(value, *field.value) {
				*field.value = value
			}
		}
	}
	return l
}

// keepsMore reports whether an entry has a limit above those of l.
func (l Limits) keepsMore(entry storage.NodeEntry) bool {
	return l.widenedBy([]storage.NodeEntry{entry}) != l
}
