package outbox

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// action changes some rows, at least one, and returns how many it found.
type action func(ctx context.Context, rows []row) (int, error)

// isolating runs an action, and calls alone for each row that would fail every batch: a constraint
// or a trigger protects it, or it is too large.
func isolating(ctx context.Context, rows []row, act action, alone func(r row, cause error) (int, error)) (int, error) {
	n, err := act(ctx, rows)
	cause := errTooLarge
	if violation, violated := errors.AsType[violationError](err); violated {
		cause = violation
	} else if !errors.Is(err, errTooLarge) {
		return n, err
	}
	if len(rows) == 1 {
		return alone(rows[0], cause)
	}
	half := len(rows) / 2
	if n, err = isolating(ctx, rows[:half], act, alone); err != nil {
		return n, err
	}
	rest, err := isolating(ctx, rows[half:], act, alone)
	return n + rest, err
}

// delete marks a row that it cannot delete.
func (t *table) delete(ctx context.Context, rows []row) (int, error) {
	deleteAll := func(ctx context.Context, rows []row) (int, error) {
		return t.changeRows(ctx, fmt.Sprintf(t.deleteByID, t.name), nil, rows)
	}
	return isolating(ctx, rows, deleteAll, func(r row, cause error) (int, error) {
		r.reason = storableReason(fmt.Errorf("the event is stored, but the row cannot be deleted: %w", cause))
		return t.mark(ctx, []row{r})
	})
}

// mark writes each row's reason. It skips a row that is too large, and leaves one that a constraint protects.
func (t *table) mark(ctx context.Context, rows []row) (int, error) {
	return isolating(ctx, rows, t.markAll, func(r row, cause error) (int, error) {
		if !errors.Is(cause, errTooLarge) {
			return 0, nil
		}
		return t.skip(r)
	})
}

func (t *table) markAll(ctx context.Context, rows []row) (int, error) {
	var cases strings.Builder
	reasons := make([]string, len(rows))
	for i, r := range rows {
		if t.maxMarked > 0 && r.size > t.largestMarked() {
			return 0, errTooLarge
		}
		reasons[i] = r.reason
		fmt.Fprintf(&cases, ` WHEN %s THEN %s`, r.number, t.placeholder(i+1))
	}
	return t.changeRows(ctx, fmt.Sprintf(t.updateByID, t.name)+` SET error = CASE id`+cases.String()+` END`, reasons, rows)
}

func (t *table) largestMarked() int { return max(t.maxMarked, t.maxBytes) }

func (t *table) skip(r row) (int, error) {
	if len(t.skipped) >= maxHeld {
		return 0, fmt.Errorf("more than %d refused rows are too large to mark; delete them", maxHeld)
	}
	r.event = nil
	t.skipped[r.number] = r
	return 1, nil
}

func (t *table) skips(r row) bool { return t.skipped[r.number].key == r.key }

// recheckSkipped forgets the skipped rows that have been deleted or replaced.
func (t *table) recheckSkipped(ctx context.Context) error {
	if len(t.skipped) == 0 {
		return nil
	}
	unchanged := map[string]row{}
	sql := fmt.Sprintf(`SELECT id, octet_length(%s) %s AND error IS NULL`, t.event, t.byID(slices.Collect(maps.Values(t.skipped))))
	err := t.query(ctx, sql, func(values [][]byte) {
		if r := t.skipped[string(values[0])]; r.size == int(number(values[1])) {
			unchanged[r.number] = r
		}
	})
	if err == nil {
		t.skipped = unchanged
	}
	return err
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
