package outbox

import (
	"context"
	"slices"
)

const (
	// MariaDB turns a list of 1,000 values into a join, which is slower.
	batchRows  = 999
	batchBytes = 8 << 20
	// inlineBytes is the size of the events that a poll returns. Larger ones need a second query.
	inlineBytes = batchBytes / batchRows
)

// batcher reads batches of bounded size.
type batcher struct {
	maxBytes int // of an event; a larger one is not read
	limit    int // of rows; it shrinks for large events, because MySQL reads an event to measure it
}

// read returns the first waiting rows that are neither held nor unsettled, and whether more may wait.
func (b *batcher) read(ctx context.Context, t *table, held *heldRows, unsettled []row) (rows []row, more bool, err error) {
	inline := min(inlineBytes, b.maxBytes)
	if held.count() > 0 {
		inline = 0
	}
	limit := b.limit + held.lookPast()
	rows, err = t.pending(ctx, limit, unsettled, inline)
	if err != nil {
		return nil, false, err
	}
	more = len(rows) == limit
	rows = slices.DeleteFunc(rows, held.has)
	if n := b.fit(rows); n < len(rows) {
		rows = rows[:n]
		more = true
	}
	if len(rows) == 0 {
		return nil, false, nil
	}
	if more {
		b.limit = min(2*len(rows), batchRows)
	}
	rows, err = b.complete(ctx, t, rows)
	return rows, more, err
}

// fit returns how many rows a batch can hold. That is at least one. A row that is too large to
// be read counts too, because marking it rewrites it.
func (b *batcher) fit(rows []row) int {
	size := 0
	for i, r := range rows {
		if i == b.limit || size >= batchBytes {
			return i
		}
		size += r.size
	}
	return len(rows)
}

func (b *batcher) incomplete(r row) bool {
	return len(r.event) == 0 && r.size > 0 && r.size <= b.maxBytes
}

// complete reads the events that the poll left out, and drops the rows that have gone since.
func (b *batcher) complete(ctx context.Context, t *table, rows []row) ([]row, error) {
	missing := slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return !b.incomplete(r) })
	if len(missing) == 0 {
		return rows, nil
	}
	current, err := t.reread(ctx, missing, b.maxBytes)
	if err != nil {
		return nil, err
	}
	complete := rows[:0]
	for _, r := range rows {
		found := true
		if b.incomplete(r) {
			r, found = current[r.key]
		}
		if found {
			complete = append(complete, r)
		}
	}
	return complete, nil
}
