package outbox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook/internal/source"
)

// table runs statements on an outbox table. It holds no transaction or lock between calls.
type table struct {
	*dialect
	conn connection
	cfg  *source.OutboxTable

	name    string // quoted
	indexed string // name, with a hint to use the index of waiting rows

	localTime bool // see connection.assumesLocalTime
	maxBytes  int  // of an event that can be read
	// skipped has the refused rows that are too large to mark, by number. Queries for waiting rows
	// leave them out, because even reading their other columns is slow.
	skipped map[string]row

	exposed error // untrusted roles could read or remove rows at the last check
}

// openTable connects. Call verify before reading rows.
func openTable(ctx context.Context, o *source.OutboxTable, maxBytes int) (*table, error) {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	d := dialects[o.Database]
	conn, err := d.connect(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("connecting to the application's database: %w", explainTimeout(ctx, err))
	}
	name := d.quoteTable(o.Table)
	return &table{
		dialect: d, conn: conn, cfg: o, name: name, indexed: name,
		localTime: conn.assumesLocalTime(), maxBytes: maxBytes, skipped: map[string]row{},
	}, nil
}

func (t *table) query(ctx context.Context, sql string, each func([][]byte)) error {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	if err := t.conn.query(ctx, sql, each); err != nil {
		return fmt.Errorf("reading the table %s: %w", t.cfg.Table, explainTimeout(ctx, err))
	}
	return nil
}

func (t *table) change(ctx context.Context, sql string, args ...string) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	n, err := t.conn.change(ctx, sql, args...)
	if err != nil {
		return 0, fmt.Errorf("changing the table %s: %w", t.cfg.Table, explainTimeout(ctx, err))
	}
	return n, nil
}

// explainTimeout replaces the drivers' various errors for a deadline.
func explainTimeout(ctx context.Context, err error) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return errors.New("the database did not respond in time; check its address, and that it is running")
	}
	return err
}

// number parses a count, size or ID, and takes NULL for 0.
func number(text []byte) int64 {
	n, _ := strconv.ParseInt(string(text), 10, 64) // verify has checked the type of id
	return n
}

// eventUpTo is the event if it has at most maxBytes, and otherwise NULL.
func (t *table) eventUpTo(maxBytes int) string {
	return fmt.Sprintf(`CASE WHEN octet_length(%[1]s) <= %[2]d THEN %[1]s END`, t.event, maxBytes)
}

// rows runs a query that begins with FROM. event and reason are expressions for those fields.
func (t *table) rows(ctx context.Context, event, reason, from string) ([]row, error) {
	var rows []row
	sql := fmt.Sprintf(`SELECT id, %s, octet_length(%s), %s, %s %s`, t.created, t.event, event, reason, from)
	err := t.query(ctx, sql, func(values [][]byte) {
		r := newRow(string(values[0]), string(values[1]))
		r.localTime = t.localTime
		r.size = int(number(values[2]))
		r.event = bytes.Clone(values[3])
		r.reason = string(values[4])
		rows = append(rows, r)
	})
	return rows, err
}

// pendingRows is a query from FROM on, for the first waiting rows besides some. It has no
// cursor, because a lower number can commit later.
func (t *table) pendingRows(limit int, besides []row) string {
	condition := `error IS NULL`
	besides = slices.AppendSeq(slices.Clip(besides), maps.Values(t.skipped))
	if len(besides) > 0 {
		condition += ` AND id + 0 NOT IN ` + idList(besides) // the sum keeps a planner from making a range of each gap
	}
	return fmt.Sprintf(`FROM %s WHERE %s ORDER BY id LIMIT %d`, t.indexed, condition, limit)
}

// pending returns the first waiting rows besides some, with the events that have at most maxBytes.
func (t *table) pending(ctx context.Context, limit int, besides []row, maxBytes int) ([]row, error) {
	return t.rows(ctx, t.eventUpTo(maxBytes), `NULL`, t.pendingRows(limit, besides))
}

// anyPending reports whether a row waits.
func (t *table) anyPending(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	found, err := t.conn.exists(ctx, t.pendingRows(1, nil))
	if err != nil {
		return false, fmt.Errorf("reading the table %s: %w", t.cfg.Table, explainTimeout(ctx, err))
	}
	return found, nil
}

// reread returns those of some rows that still wait, by key, with the events that have at most maxBytes.
func (t *table) reread(ctx context.Context, rows []row, maxBytes int) (map[string]row, error) {
	current, err := t.rows(ctx, t.eventUpTo(maxBytes), `NULL`, t.byID(rows)+` AND error IS NULL`)
	return byKey(current), err
}

func byKey(rows []row) map[string]row {
	keyed := make(map[string]row, len(rows))
	for _, r := range rows {
		keyed[r.key] = r
	}
	return keyed
}

// among returns the rows whose keys are in a set.
func among(rows []row, set map[string]row) []row {
	return slices.DeleteFunc(slices.Clone(rows), func(r row) bool {
		_, found := set[r.key]
		return !found
	})
}

func (t *table) byID(rows []row) string {
	return fmt.Sprintf(t.selectByID, t.name) + ` WHERE id IN ` + idList(rows)
}

func idList(rows []row) string {
	list := []byte(`(`)
	for _, r := range rows {
		list = append(append(list, r.number...), ',')
	}
	return string(list[:len(list)-1]) + `)`
}

// changeRows appends to a statement the condition that matches exactly some rows. A number
// alone could by now belong to a row that has not been read.
func (t *table) changeRows(ctx context.Context, statement string, args []string, rows []row) (int, error) {
	keys := make([]string, len(rows))
	for i := range rows {
		args = append(args, rows[i].key)
		keys[i] = t.placeholder(len(args))
	}
	return t.change(ctx, statement+` WHERE id IN `+idList(rows)+` AND `+t.key+` IN (`+strings.Join(keys, ",")+`)`, args...)
}
