package outbox

import (
	"context"
	"fmt"
	"strconv"
)

// On PostgreSQL, a marker is a comment at the start of each statement. It needs no session state,
// so it works through a pooler, but pg_stat_activity shows it only to the same role.

func (c *postgresConn) meet(ctx context.Context, m marker, announce bool) (met bool) {
	if announce {
		c.comment = fmt.Sprintf(`/*surehook %s %s*/`, m.table, m.reader)
	}
	pause := ``
	if !announce && c.pooled(ctx) {
		// The pooler may lend this reader the very session that has the marker. The other reader
		// must then use another one.
		pause = `AND pg_sleep(1) IS NOT NULL`
	}
	sql := fmt.Sprintf(`SELECT WHERE CASE WHEN true %s THEN EXISTS (SELECT FROM pg_stat_get_activity(NULL)
		WHERE query ~ '^/[*]surehook %s (?!%s)' AND state_change > clock_timestamp() - interval '%.0f s') END`,
		pause, m.table, m.reader, markerSlot.Seconds())
	_ = c.query(ctx, sql, func([][]byte) { met = true }) // a provider may hide the sessions
	return met
}

// pooled reports whether the server's process is another than the one that accepted the login.
func (c *postgresConn) pooled(ctx context.Context) (pooled bool) {
	own := strconv.FormatUint(uint64(c.conn.PID()), 10)
	_ = c.query(ctx, `SELECT pg_backend_pid()`, func(values [][]byte) { pooled = string(values[0]) != own }) // the next query fails too
	return pooled
}

func (c *postgresConn) withdraw(context.Context) { c.comment = "" }
