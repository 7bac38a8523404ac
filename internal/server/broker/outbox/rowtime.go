package outbox

import (
	"strings"
	"time"

	"github.com/surehook/surehook/internal/source"
)

// sqliteDefault is the layout of the default of created_at on SQLite, which is in UTC.
const sqliteDefault = "2006-01-02 15:04:05.000"

// occurredAt returns the time of the row's transaction. It returns zero, which stands for the
// time of reading, if the zone of created_at is unknown or the writer's clock was clearly wrong.
func (r *row) occurredAt(database string, now time.Time) time.Time {
	var at time.Time
	switch database { // MySQL's datetime has the zone of its writer
	case source.Postgres:
		at = postgresInstant(r.created, r.localTime)
	case source.SQLite:
		at = sqliteInstant(r.created)
	}
	if at.UnixMilli() <= 0 { // the stores take 0 for no time
		return time.Time{}
	}
	if at.After(now) {
		return time.Time{}
	}
	return at
}

// postgresInstant reads a timestamptz, which the reader gets in UTC. A timestamp has no offset.
//
// Some ORMs, such as Prisma 7, set the column themselves to UTC without an offset, which a database
// in another zone shifts by hours. Unlike the column's default, their times have no microseconds.
func postgresInstant(text string, localTime bool) time.Time {
	if !strings.HasSuffix(text, "+00") {
		return time.Time{}
	}
	at := parseTime(text)
	if localTime && at.Equal(at.Truncate(time.Millisecond)) {
		return time.Time{}
	}
	return at
}

// sqliteInstant reads the column's default, or a time with an offset. An ORM that sets the
// column itself may write local time, usually with six decimal places or none.
func sqliteInstant(text string) time.Time {
	if layout := offsetLayout(text); layout != "" {
		at, _ := time.Parse(layout, text) // zero after an error
		return at
	}
	if len(text) != len(sqliteDefault) || text[len(time.DateOnly)] != ' ' {
		return time.Time{}
	}
	return parseTime(text)
}

// offsetLayout returns the layout of a time that ends in Z or an offset, and otherwise "".
// It chooses one layout, because each failed attempt to parse would allocate an error.
func offsetLayout(text string) string {
	if len(text) <= len(time.DateTime) {
		return ""
	}
	tail := text[len(time.DateTime):]
	switch {
	case !strings.ContainsAny(tail, "Z+-"):
		return ""
	case text[len(time.DateOnly)] == 'T':
		return time.RFC3339
	case strings.Contains(tail, " "):
		return "2006-01-02 15:04:05 Z07:00"
	}
	return "2006-01-02 15:04:05Z07:00"
}
