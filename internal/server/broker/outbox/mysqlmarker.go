package outbox

import (
	"context"
	"fmt"
	"strings"
)

// On MySQL, a marker is a user lock. Its name has the time slot, so that the lock of a dead
// connection expires, and one of two seats, so that two readers see each other.

func mysqlLockName(m marker, slotsAgo, seat int) string {
	return fmt.Sprintf(`concat('surehook %s %d ', unix_timestamp() DIV %.0f - %d)`, m.table, seat, markerSlot.Seconds(), slotsAgo)
}

func (c *mysqlConn) meet(ctx context.Context, m marker, announce bool) (met bool) {
	var holders []string
	for slotsAgo := range 2 {
		for seat := range 2 {
			holders = append(holders, `is_used_lock(`+mysqlLockName(m, slotsAgo, seat)+`)`)
		}
	}
	sql := `SELECT release_all_locks() AS a, coalesce(` + strings.Join(holders, ", ") + `) AS b`
	if announce {
		sql += fmt.Sprintf(`, get_lock(%s, 0) OR get_lock(%s, 0) AS c`, mysqlLockName(m, 0, 0), mysqlLockName(m, 0, 1))
	}
	_ = c.query(ctx, sql, func(values [][]byte) { met = len(values[1]) > 0 }) // Galera has no user locks
	return met
}

func (c *mysqlConn) withdraw(context.Context) {} // the marker expires
