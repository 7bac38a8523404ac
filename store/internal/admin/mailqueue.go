package admin

import (
	"context"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

// mailQueue implements storage.MailQueue.
type mailQueue struct{ db DB }

func mailMessageColumns(m *storage.MailMessage) columns {
	return columns{
		{"id", &m.ID}, {"tenant", &m.Tenant}, {"recipient", &m.Recipient}, {"created_at", &m.CreatedAt},
		{"due", &m.Due}, {"attempts", &m.Attempts}, {"rejected", &m.Rejected}, {"error", &m.Error},
	}
}

var (
	mailSummaries = source[storage.MailMessage]{from: `mail_messages`, columns: mailMessageColumns}
	mailMessages  = source[storage.MailMessage]{what: "message", from: `mail_messages`, columns: func(m *storage.MailMessage) columns {
		return append(mailMessageColumns(m), columns{{"digest", asJSON(&m.Digest)}}...)
	}, damaged: func(m *storage.MailMessage, _ string) string { return m.ID }} // the sender rejects an empty digest
)

func (q mailQueue) ActivateMail(ctx context.Context, duration, keepRejected time.Duration) error {
	return q.db.Write(ctx, func(tx Tx) error {
		if err := tx.Lock(mailLock); err != nil {
			return err
		}
		now, err := tx.Now()
		if err != nil {
			return err
		}
		if _, err := tx.Exec(`INSERT INTO surehook.counters (name, value) VALUES ('mail_until', $1)
			ON CONFLICT (name) DO UPDATE SET value = excluded.value`, now.Add(duration)); err != nil {
			return err
		}
		if _, err := tx.Exec(`DELETE FROM surehook.mail_messages WHERE rejected = true AND created_at < $1`, now.Add(-keepRejected)); err != nil {
			return err
		}
		if _, err := tx.Exec(`DELETE FROM surehook.mail_budgets WHERE full_at < $1`, now); err != nil {
			return err
		}
		_, err = tx.Exec(`DELETE FROM surehook.mail_endpoints
			WHERE NOT EXISTS (SELECT 1 FROM surehook.endpoints e WHERE e.key = endpoint_key AND e.deleted = false)`)
		return err
	})
}

// dueMessages keeps each recipient's messages in order, so that a recovery follows its failure.
// No message is due during a pause.
const dueMessages = `WHERE rejected = false AND due <= (SELECT surehook.clock())
	AND NOT EXISTS (SELECT 1 FROM surehook.settings WHERE name = '` + PauseSetting + `') AND NOT EXISTS (SELECT 1 FROM surehook.mail_messages o
	WHERE o.rejected = false AND o.tenant = mail_messages.tenant AND o.recipient = mail_messages.recipient AND o.id < mail_messages.id)`

func (q mailQueue) ClaimMail(ctx context.Context, lease time.Duration) (claimed *storage.MailMessage, err error) {
	due, err := mailSummaries.list(ctx, q.db, dueMessages+` LIMIT 1`) // spares an idle store a write
	if err != nil {
		return nil, err
	}
	if len(due) == 0 {
		return nil, nil
	}
	err = q.db.Write(ctx, func(tx Tx) error {
		claimed, err = mailMessages.one(tx, dueMessages+` ORDER BY due, id LIMIT 1 FOR UPDATE SKIP LOCKED`)
		if err != nil {
			return err
		}
		claimed.Attempts++
		_, err = tx.Exec(`UPDATE surehook.mail_messages SET due = surehook.clock() + $2, attempts = attempts + 1 WHERE id = $1`, claimed.ID, lease.Milliseconds())
		return err
	})
	if isNotFound(err) { // another node claimed it
		return nil, nil
	}
	return claimed, err
}

func (q mailQueue) DeleteMail(ctx context.Context, id string) error {
	return exec(ctx, q.db, `DELETE FROM surehook.mail_messages WHERE id = $1`, id)
}

func (q mailQueue) RetryMail(ctx context.Context, id string, delay time.Duration, cause string) error {
	return exec(ctx, q.db, `UPDATE surehook.mail_messages SET due = surehook.clock() + $2, error = $3 WHERE id = $1`, id, delay.Milliseconds(), cause)
}

func (q mailQueue) RejectMail(ctx context.Context, id, cause string) error {
	return exec(ctx, q.db, `UPDATE surehook.mail_messages SET rejected = true, error = $2 WHERE id = $1`, id, cause)
}

func (q mailQueue) MailFailures(ctx context.Context, tenant string, limit int) ([]*storage.MailMessage, error) {
	var query Query
	query.Add(`error <> ''`)
	query.filter(`tenant = ?`, tenant)
	rest := query.Where() + ` ORDER BY id DESC LIMIT ` + query.Arg(limit)
	return mailSummaries.list(ctx, q.db, rest, query.Args...)
}
