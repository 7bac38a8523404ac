package admin

import (
	"context"
	"math"

	"github.com/surehook/surehook"
)

// FeedPage is the number of rows that one read of the configuration examines.
const FeedPage = 2000

const configVersionSQL = `SELECT value FROM surehook.counters WHERE name = 'config'`

// endpointPager reads the endpoints table in pages, each in a snapshot of its own.
type endpointPager struct {
	db    DB
	rows  source[surehook.Endpoint] // its table has the alias e
	visit func([]*surehook.Endpoint) error
}

// changedSince visits the rows that changed after a version, and returns the version up
// to which they are complete. A row that changes meanwhile may be visited twice.
func (p endpointPager) changedSince(ctx context.Context, since int64) (int64, error) {
	for {
		page, through, current, err := p.nextChanges(ctx, since)
		if err != nil {
			return 0, err
		}
		if through == since && current > since { // one version has more rows than a page
			return current, p.byKey(ctx, `e.changed > $3`, since)
		}
		if err := p.visit(page); err != nil {
			return 0, err
		}
		if through == current {
			return current, nil
		}
		since = through
	}
}

// nextChanges reads as many whole versions as fit in a page. through is the last of them.
func (p endpointPager) nextChanges(ctx context.Context, since int64) (page []*surehook.Endpoint, through, current int64, err error) {
	err = p.db.Read(ctx, func(tx Tx) error {
		page = nil
		var excess int64 // the version of the first row that does not fit
		err := tx.Query(`SELECT (`+configVersionSQL+`), coalesce((SELECT changed FROM surehook.endpoints WHERE changed > $1 ORDER BY changed LIMIT 1 OFFSET $2), $3)`,
			[]any{since, FeedPage, int64(math.MaxInt64)}, []any{&current, &excess}, func() {})
		if err != nil {
			return err
		}
		through = min(current, excess-1)
		if through <= since {
			return nil
		}
		page, err = p.rows.all(tx, `WHERE e.changed > $1 AND e.changed <= $2`, since, through)
		return err
	})
	return page, through, current, err
}

// byKey visits the rows that match a condition, whose parameters begin at $3. A page is a
// range of keys, so a long run of rows that do not match cannot make a read slow.
func (p endpointPager) byKey(ctx context.Context, cond string, args ...any) error {
	for after := int64(0); after < math.MaxInt64; {
		var page []*surehook.Endpoint
		var last int64
		err := p.db.Read(ctx, func(tx Tx) error {
			last = math.MaxInt64
			err := tx.Query(`SELECT key FROM surehook.endpoints WHERE key > $1 ORDER BY key LIMIT 1 OFFSET $2`, []any{after, FeedPage - 1}, []any{&last}, func() {})
			if err != nil {
				return err
			}
			page, err = p.rows.all(tx, `WHERE e.key > $1 AND e.key <= $2 AND `+cond, append([]any{after, last}, args...)...)
			return err
		})
		if err != nil {
			return err
		}
		if err := p.visit(page); err != nil {
			return err
		}
		after = last
	}
	return nil
}
