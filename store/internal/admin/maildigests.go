package admin

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/url"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

const (
	mailLock    = "mail" // held while mail_endpoints or mail_budgets changes
	digestBatch = 20
)

// ComposeMail implements storage.MailQueue. It writes nothing while there is no work.
func (q mailQueue) ComposeMail(ctx context.Context, policy storage.MailPolicy) (more bool, err error) {
	var work bool
	err = q.db.Read(ctx, func(tx Tx) error {
		due, err := dueTenants(tx, policy)
		if err != nil {
			return err
		}
		notices, err := scalar[bool](tx, "result", `SELECT EXISTS (SELECT 1 FROM surehook.mail_notices)`)
		work = notices || len(due) > 0
		return err
	})
	if err != nil {
		return false, err
	}
	if !work {
		return false, nil
	}
	return writeValue(ctx, q.db, func(tx Tx) (bool, error) { return compose(tx, policy) })
}

func compose(tx Tx, policy storage.MailPolicy) (more bool, err error) {
	if err := tx.Lock(mailLock); err != nil {
		return false, err
	}
	folded, err := foldNotices(tx)
	if err != nil {
		return false, err
	}
	if folded == noticeBatch {
		return true, nil // the rest may belong in the same messages
	}
	due, err := dueTenants(tx, policy)
	if err != nil {
		return false, err
	}
	for _, tenant := range due {
		if err := composeFor(tx, tenant, policy); err != nil {
			return false, err
		}
	}
	return len(due) == digestBatch, nil
}

// dueTenants returns tenants that have news, and a message left in their allowance.
func dueTenants(tx Tx, policy storage.MailPolicy) (due []string, err error) {
	now, err := tx.Now()
	if err != nil {
		return nil, err
	}
	// Each message moves full_at by one interval. A priority of 1 allows Burst of them, and 2 one more.
	limit := now.Add(time.Duration(policy.Burst-2) * policy.Interval)
	var tenant string
	err = tx.Query(`SELECT m.tenant FROM surehook.mail_endpoints m LEFT JOIN surehook.mail_budgets b ON b.tenant = m.tenant
		WHERE m.priority > 0 GROUP BY m.tenant
		HAVING min(m.pending_since) <= $1 AND coalesce(max(b.full_at), 0) - max(m.priority) * CAST($2 AS bigint) <= $3
		ORDER BY min(m.pending_since) LIMIT $4`,
		[]any{now.Add(-policy.Gather), policy.Interval.Milliseconds(), limit, digestBatch}, []any{&tenant}, func() { due = append(due, tenant) })
	return due, err
}

// composeFor reports all of a tenant's news in one message to each of its addresses.
func composeFor(tx Tx, id string, policy storage.MailPolicy) error {
	tenant, err := tenants.one(tx, `WHERE id = $1`, id)
	if isNotFound(err) {
		tenant = &surehook.Tenant{ID: id}
	} else if err != nil {
		return err
	}
	digest, err := readDigest(tx, tenant, policy.MaxItems)
	if err != nil {
		return err
	}
	recipients := policy.Recipients(tenant)
	if len(recipients) == 0 || len(digest.Items) == 0 {
		_, err := tx.Exec(`DELETE FROM surehook.mail_endpoints WHERE tenant = $1 AND priority > 0`, id)
		return err
	}
	for _, recipient := range recipients {
		if err := addMessage(tx, storage.MailMessage{Tenant: id, Recipient: recipient, Digest: digest}); err != nil {
			return err
		}
	}
	if err := spendMessage(tx, id, policy.Interval); err != nil {
		return err
	}
	return markReported(tx, id)
}

type digestRow struct {
	storage.DigestItem
	url string
}

var digestRows = source[digestRow]{
	from: `mail_endpoints m JOIN surehook.endpoints e ON e.key = m.endpoint_key`,
	columns: func(r *digestRow) columns {
		return columns{
			{"e.id", &r.EndpointID}, {"e.url", &r.url}, {"e.profile", &r.Profile}, {"e.enabled", &r.Enabled},
			{"e.uid", &r.UID}, {"e.description", &r.Description}, {"e.event_types", &r.EventTypes},
			{"m.latest", asJSON(&r.Latest)}, {"m.disabling", asJSON(&r.Disabling)},
		}
	},
	damaged: func(r *digestRow, _ string) string { return r.EndpointID },
}

func readDigest(tx Tx, tenant *surehook.Tenant, maxItems int) (storage.Digest, error) {
	const pending = `WHERE m.tenant = $1 AND m.priority > 0 AND e.deleted = false`
	digest := storage.Digest{TenantName: tenant.Name, TenantUID: tenant.UID, Counts: map[storage.HealthState]int{}}
	rows, err := digestRows.all(tx, pending+` ORDER BY m.priority DESC, m.endpoint_key LIMIT $2`, tenant.ID, maxItems)
	if err != nil {
		return digest, err
	}
	if err := addCustomRules(tx, rows); err != nil {
		return digest, err
	}
	for _, r := range rows {
		if u, err := url.Parse(r.url); err == nil {
			r.Host = u.Hostname()
			r.Port = u.Port()
		}
		digest.Items = append(digest.Items, r.DigestItem)
	}
	var state string
	var priority, count int
	err = tx.Query(`SELECT m.state, m.priority, count(*) FROM surehook.`+digestRows.from+` `+pending+` GROUP BY m.state, m.priority`,
		[]any{tenant.ID}, []any{&state, &priority, &count}, func() {
			if priority == disablingToReport {
				state = string(storage.Disabled)
			}
			digest.Counts[storage.HealthState(state)] += count
		})
	return digest, err
}

// addCustomRules sets the disabling rules of the rows that have a custom profile.
func addCustomRules(tx Tx, rows []*digestRow) error {
	named := make([]*surehook.Endpoint, len(rows))
	for i, r := range rows {
		named[i] = &surehook.Endpoint{Profile: r.Profile}
	}
	if err := attachProfiles(tx, named); err != nil {
		return err
	}
	for i, e := range named {
		if e.ProfileDefinition != nil {
			rows[i].CustomRule = profiles.Of(e).Disable
		}
	}
	return nil
}

func addMessage(tx Tx, m storage.MailMessage) error {
	now, err := tx.Now()
	if err != nil {
		return err
	}
	id, err := ulid.New(ulid.Timestamp(now), rand.Reader)
	if err != nil {
		return fmt.Errorf("creating a message ID: %w", err)
	}
	m.ID = id.String()
	m.CreatedAt = now
	m.Due = now
	return mailMessages.columns(&m).create(tx, mailMessages.from, "the message")
}

func spendMessage(tx Tx, tenant string, interval time.Duration) error {
	now, err := tx.Now()
	if err != nil {
		return err
	}
	var fullAt time.Time
	if err := tx.Query(`SELECT full_at FROM surehook.mail_budgets WHERE tenant = $1`, []any{tenant}, []any{&fullAt}, func() {}); err != nil {
		return err
	}
	if fullAt.Before(now) {
		fullAt = now
	}
	_, err = tx.Exec(`INSERT INTO surehook.mail_budgets (tenant, full_at) VALUES ($1, $2)
		ON CONFLICT (tenant) DO UPDATE SET full_at = excluded.full_at`, tenant, fullAt.Add(interval))
	return err
}

func markReported(tx Tx, tenant string) error {
	_, err := tx.Exec(`DELETE FROM surehook.mail_endpoints WHERE tenant = $1 AND priority > 0 AND state = $2`, tenant, string(storage.Recovered))
	if err != nil {
		return err
	}
	_, err = tx.Exec(`UPDATE surehook.mail_endpoints SET reported = state, disabling = '', priority = 0 WHERE tenant = $1 AND priority > 0`, tenant)
	return err
}
