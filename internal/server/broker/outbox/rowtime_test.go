package outbox

import (
	"testing"
	"time"

	"github.com/surehook/surehook/internal/source"
)

func TestRowHasATimeOnlyIfItsZoneIsCertain(t *testing.T) {
	now := time.Now()
	written := now.Add(-48 * time.Hour).Truncate(time.Second).UTC()
	east := written.In(time.FixedZone("", 2*3600))
	west := written.In(time.FixedZone("", -5*3600))
	for _, c := range []struct {
		database, created string
		certain           bool
	}{
		{source.Postgres, written.Format(time.DateTime) + "+00", true},
		{source.Postgres, written.Format(time.DateTime) + ".000000+00", true},
		{source.Postgres, written.Format(sqliteDefault), false}, // timestamp without a zone
		{source.Postgres, now.Add(time.Minute).UTC().Format(time.DateTime) + "+00", false},
		{source.Postgres, time.Unix(0, 0).UTC().Format(time.DateTime) + "+00", false},
		{source.Postgres, time.Time{}.AddDate(1, 0, 0).Format(time.DateTime) + "+00", false},
		{source.Postgres, written.Format(time.DateTime) + "+00 BC", false},
		{source.Postgres, "infinity", false},
		{source.MySQL, written.Format(sqliteDefault), false},
		{source.MySQL, written.Format(sqliteDefault) + "000", false},
		{source.SQLite, written.Format(sqliteDefault), true},
		{source.SQLite, written.Format(time.RFC3339), true},
		{source.SQLite, west.Format(time.RFC3339), true},
		{source.SQLite, east.Format(sqliteDefault + "000-07:00"), true},
		{source.SQLite, east.Format(sqliteDefault + " -07:00"), true},
		{source.SQLite, written.Format(time.DateTime), false},
		{source.SQLite, written.Format(sqliteDefault) + "000", false},
		{source.SQLite, written.Format("2006-01-02T15:04:05.000"), false},
		{source.SQLite, now.Add(time.Minute).UTC().Format(sqliteDefault), false},
		{source.SQLite, "1234567890123", false},
		{source.SQLite, "neither a time nor a date - only text", false},
		{source.SQLite, "", false},
	} {
		var want time.Time
		if c.certain {
			want = written
		}
		r := newRow("1", c.created)
		if got := r.occurredAt(c.database, now); !got.Equal(want) {
			t.Errorf("on %s, a row of %q occurred at %v, want %v", c.database, c.created, got, want)
		}
		if !c.certain {
			continue
		}
		if n := testing.AllocsPerRun(10, func() { r.occurredAt(c.database, now) }); n > 0 {
			t.Errorf("on %s, reading %q takes %v allocations, want none", c.database, c.created, n)
		}
	}
}
