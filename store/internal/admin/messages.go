package admin

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/messagelog"
)

type messageLog struct{ db DB }

func (m messageLog) KeyHolder(ctx context.Context, key string) (int64, error) {
	return readScalar[int64](ctx, m.db, "message", `SELECT key FROM surehook.message_keys WHERE id = $1`, key)
}

// UIDHolders does one index lookup per tenant, so that publishing needs no second index.
func (m messageLog) UIDHolders(ctx context.Context, partner, uid string, limit int) ([]int64, error) {
	var q Query
	q.filter(`t.partner = ? AND t.partner <> ''`, partner)
	suffix := q.Arg(messagelog.UIDKey("", uid))
	holder := `SELECT k.key FROM surehook.message_keys k WHERE k.id = (t.id || ` + suffix + `) COLLATE "C"`
	sql := `SELECT key FROM (SELECT (` + holder + `) AS key FROM surehook.tenants t` + q.Where() + `) holders
		WHERE key IS NOT NULL ORDER BY key DESC LIMIT ` + q.Arg(limit)
	return readValue(ctx, m.db, func(tx Tx) ([]int64, error) { return queryKeys(tx, sql, q.Args...) })
}

func (m messageLog) ReleaseKey(ctx context.Context, key string, event int64) error {
	return exec(ctx, m.db, `DELETE FROM surehook.message_keys WHERE id = $1 AND key = $2`, key, event)
}

func (m messageLog) ExpungeResponse(ctx context.Context, of *surehook.Attempt, a *surehook.AuditEntry) error {
	return m.db.Write(ctx, func(tx Tx) error {
		if _, err := tx.Exec(`UPDATE surehook.attempts SET response = $1, response_record = NULL, error = `+attemptlog.ErrorWithoutTargetSQL+`
			WHERE event_key = $2 AND endpoint_key = $3 AND key = $4`,
			[]byte(messagelog.Expunged), of.EventKey, of.EndpointKey, of.Key); err != nil {
			return err
		}
		return Audit(tx, a)
	})
}

func (m messageLog) Resend(ctx context.Context, endpoint, event int64, a *surehook.AuditEntry) (queued bool, err error) {
	err = m.db.Write(ctx, func(tx Tx) error {
		if err := RequireEndpoint(tx, endpoint); err != nil {
			return err
		}
		n, err := tx.Requeue(endpoint, []int64{event}, true)
		if queued = n > 0; err != nil || !queued {
			return err
		}
		return Audit(tx, a)
	})
	return queued, err
}

func (m messageLog) Tasks(ctx context.Context, s messagelog.Search, kind string, states []string) ([]*surehook.Replay, error) {
	q := Query{Conds: `r.task <> ''`}
	q.filter(`r.status = ?`, kind)
	q.oneOf(`r.state`, states)
	rest := q.beyond(`r.key`, s) + ` LIMIT ` + q.Arg(s.Limit)
	return replays.list(ctx, m.db, q.Where()+rest, q.Args...)
}
