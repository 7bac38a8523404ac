package outbox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook/internal/source"
)

// table runs statements on an outbox table. It holds no transaction or lock between calls.
type table struct {
	*dialect
	conn connection
	cfg  *source.Outbox

	name    string // quoted
	indexed string // name, with a hint to use the index of waiting rows
}

// openTable connects. Call verify before reading rows.
func openTable(ctx context.Context, o *source.Outbox) (*table, error) {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	d := dialects[o.Database]
	conn, err := d.connect(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("connecting to the application's database: %w", explainTimeout(ctx, err))
	}
	name := d.quoteTable(o.Table)
	return &table{dialect: d, conn: conn, cfg: o, name: name, indexed: name}, nil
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
	if len(besides) > 0 {
		condition += ` AND id + 0 NOT IN ` + idList(besides) // the sum keeps a planner from making a range of each gap
	}
	return fmt.Sprintf(`FROM %s WHERE %s ORDER BY id LIMIT %d`, t.indexed, condition, limit)
}

// pending returns the first waiting rows besides some, with the events that have at most maxBytes.
func (t *table) pending(ctx context.Context, limit int, besides []row, maxBytes int) ([]row, error) {
	return t.rows(ctx, t.eventUpTo(maxBytes), `NULL`, t.pendingRows(limit, besides))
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

// action changes some rows, at least one, and returns how many it found.
type action func(ctx context.Context, rows []row) (int, error)

// delete marks a row that a foreign key or a trigger protects, because it would fail every batch.
func (t *table) delete(ctx context.Context, rows []row) (int, error) {
	n, err := t.changeRows(ctx, fmt.Sprintf(t.deleteByID, t.name), nil, rows)
	violation, violated := errors.AsType[violationError](err)
	if !violated {
		return n, err
	}
	if len(rows) == 1 {
		r := rows[0]
		r.reason = storableReason(fmt.Errorf("the event is stored, but the row cannot be deleted: %w", violation))
		return t.mark(ctx, []row{r})
	}
	half := len(rows) / 2
	if n, err = t.delete(ctx, rows[:half]); err != nil {
		return n, err
	}
	rest, err := t.delete(ctx, rows[half:])
	return n + rest, err
}

// mark writes each row's reason.
func (t *table) mark(ctx context.Context, rows []row) (int, error) {
	var cases strings.Builder
	reasons := make([]string, len(rows))
	for i, r := range rows {
		reasons[i] = r.reason
		fmt.Fprintf(&cases, ` WHEN %s THEN %s`, r.number, t.placeholder(i+1))
	}
	return t.changeRows(ctx, fmt.Sprintf(t.updateByID, t.name)+` SET error = CASE id`+cases.String()+` END`, reasons, rows)
}

func (t *table) unmark(ctx context.Context, rows []row) (int, error) {
	return t.changeRows(ctx, fmt.Sprintf(t.updateByID, t.name)+` SET error = NULL`, nil, rows)
}

// apply runs an action, and leaves out the rows that another transaction has locked.
func (t *table) apply(ctx context.Context, act action, rows []row) (int, error) {
	n, err := act(ctx, rows)
	if !errors.Is(err, errLocked) || !t.rowLocks {
		return n, err
	}
	rest, err := t.applyUnlocked(ctx, act, rows)
	return n + rest, err
}

// applyUnlocked is apply for rows that are probably locked. It does not wait for them first.
func (t *table) applyUnlocked(ctx context.Context, act action, rows []row) (int, error) {
	if !t.rowLocks {
		return act(ctx, rows)
	}
	unlocked, err := t.rows(ctx, `NULL`, `NULL`, t.byID(rows)+` FOR UPDATE SKIP LOCKED`)
	if err != nil {
		return 0, err
	}
	rows = among(rows, byKey(unlocked))
	if len(rows) == 0 {
		return 0, nil
	}
	return act(ctx, rows)
}
