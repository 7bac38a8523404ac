package outbox

import (
	"context"
	"fmt"

	"golang.org/x/sync/semaphore"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/eventjson"
	"github.com/surehook/surehook/internal/source"
)

// maxRequests bounds the connections that the API and the console open to applications' databases.
const maxRequests = 4

// Refusals implements source.RefusedRows. Each call has its own connection, so it works on a node that does not read.
type Refusals struct {
	maxBytes int
	requests *semaphore.Weighted
}

// NewRefusals returns the refused rows of all tables. maxBytes is as in Options.
func NewRefusals(maxBytes int) *Refusals {
	return &Refusals{maxBytes: maxBytes, requests: semaphore.NewWeighted(maxRequests)}
}

// use runs f on a connection, and shows the caller why the database failed.
func (r *Refusals) use(ctx context.Context, o *source.OutboxTable, f func(*table) error) error {
	if err := r.requests.Acquire(ctx, 1); err != nil {
		return surehook.Errorf(surehook.Unavailable, "other requests are still waiting for an application's database; try again")
	}
	defer r.requests.Release(1)
	t, err := openTable(ctx, o, r.maxBytes)
	if err == nil {
		defer t.conn.close()
		err = f(t)
	}
	if err != nil {
		return surehook.Errorf(surehook.Unavailable, "%s", err.Error())
	}
	return nil
}

// List implements source.RefusedRows.
func (r *Refusals) List(ctx context.Context, o *source.OutboxTable, p surehook.Page) ([]storage.SourceRefusal, error) {
	var rows []row
	err := r.use(ctx, o, func(t *table) (err error) {
		condition := `error IS NOT NULL`
		if t.maxMarked > 0 {
			condition = fmt.Sprintf(`(error IS NOT NULL OR octet_length(%s) > %d)`, t.event, t.largestMarked())
		}
		if p.Cursor != 0 {
			condition += fmt.Sprintf(` AND id < %d`, p.Cursor)
		}
		start := fmt.Sprintf(`substr(%s, 1, %d)`, t.eventUpTo(r.maxBytes), storage.RefusalStart)
		rows, err = t.rows(ctx, start, fmt.Sprintf(`substr(error, 1, %d)`, maxReason),
			fmt.Sprintf(`FROM %s WHERE %s ORDER BY id DESC LIMIT %d`, t.name, condition, p.Limit))
		return err
	})
	refusals := make([]storage.SourceRefusal, len(rows))
	for i, row := range rows {
		if tooLarge := eventjson.CheckMessageSize(row.size, r.maxBytes); tooLarge != nil && row.reason == "" {
			row.reason = tooLarge.Error()
		}
		refusals[i] = storage.SourceRefusal{Key: row.id, Digest: row.number, Position: row.position(o.Table), Reason: row.reason,
			Body: row.event[:min(len(row.event), storage.RefusalStart)], Size: int64(row.size), Whole: true, CreatedAt: parseTime(row.created)}
	}
	return refusals, err
}

// Message implements source.RefusedRows.
func (r *Refusals) Message(ctx context.Context, o *source.OutboxTable, id string) (*source.Message, error) {
	rows, err := r.find(ctx, o, []string{id}, r.maxBytes, `1 = 1`) // a row that pauses the source has no error
	if err != nil {
		return nil, err
	}
	if err := eventjson.CheckMessageSize(rows[0].size, r.maxBytes); err != nil {
		return nil, surehook.Invalid("refusal_id", "cannot be previewed, because "+err.Error())
	}
	return rows[0].preview(o.Database), nil
}

// find returns the rows with some IDs, or an error unless all of them exist and meet a condition.
func (r *Refusals) find(ctx context.Context, o *source.OutboxTable, ids []string, maxBytes int, condition string) ([]row, error) {
	wanted := make([]row, len(ids))
	for i, id := range ids {
		wanted[i] = newRow(id, "")
	}
	var rows []row
	err := r.use(ctx, o, func(t *table) (err error) {
		rows, err = t.rows(ctx, t.eventUpTo(maxBytes), `NULL`, t.byID(wanted)+` AND `+condition)
		return err
	})
	if err != nil {
		return nil, err
	}
	found := map[string]bool{}
	for _, row := range rows {
		found[row.number] = true
	}
	for _, id := range ids {
		if !found[id] {
			return nil, surehook.Errorf(surehook.NotFound, "the table has no refused row with the ID %.64q", id)
		}
	}
	return rows, nil
}

// Retry implements source.RefusedRows.
func (r *Refusals) Retry(ctx context.Context, o *source.OutboxTable, ids []string) (retried int, err error) {
	var rows []row
	if len(ids) > 0 {
		if rows, err = r.find(ctx, o, ids, 0, `error IS NOT NULL`); err != nil {
			return 0, err
		}
	}
	err = r.use(ctx, o, func(t *table) (err error) {
		if _, err := t.verify(ctx); err != nil { // like the reader, it must not write to a replica
			return err
		}
		if len(ids) == 0 {
			retried, err = t.unmarkAll(ctx)
		} else {
			retried, err = t.apply(ctx, t.unmark, rows)
		}
		return err
	})
	return retried, err
}

// unmarkAll passes each row once, although the reader may mark it again meanwhile. One UPDATE
// would lock too much, and on MySQL it would wait for the application's open transactions.
func (t *table) unmarkAll(ctx context.Context) (total int, err error) {
	for after := ""; ; {
		rows, err := t.rows(ctx, `NULL`, `NULL`,
			fmt.Sprintf(t.selectByID+` WHERE error IS NOT NULL%s ORDER BY id LIMIT %d`, t.name, after, batchRows))
		if err != nil || len(rows) == 0 {
			return total, err
		}
		n, err := t.apply(ctx, t.unmark, rows)
		total += n
		if err != nil || len(rows) < batchRows {
			return total, err
		}
		after = ` AND id > ` + rows[len(rows)-1].number
	}
}
