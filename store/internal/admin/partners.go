package admin

import (
	"context"

	"github.com/surehook/surehook"
)

var partners = source[surehook.Partner]{what: "partner", from: `partners`, columns: func(p *surehook.Partner) columns {
	return append(columns{{"key", &p.Key}, {"id", &p.ID}, {"created_at", &p.CreatedAt}}, partnerColumns(p)...)
}, damaged: partnerDamaged, checks: map[string]check{"suspended": isNumber}}

func partnerDamaged(p *surehook.Partner, _ string) string {
	p.Suspended = true
	return p.ID
}

// partnerColumns lists the columns that an update writes.
func partnerColumns(p *surehook.Partner) columns {
	return columns{{"name", &p.Name}, {"suspended", &p.Suspended}, {"updated_at", &p.UpdatedAt}}
}

// PutPartner creates or updates a partner. With keep, its suspension does not change.
func (s Store) PutPartner(ctx context.Context, p *surehook.Partner, keep bool, a *surehook.AuditEntry) error {
	return save(ctx, s.db, p, func(tx Tx, p *surehook.Partner) error {
		key, now, err := tx.NewKey()
		if err != nil {
			return err
		}
		old, err := partners.lockOrCreate(tx, p.ID, &surehook.Partner{Key: key, ID: p.ID, CreatedAt: now})
		if err != nil {
			return err
		}
		p.Key, p.CreatedAt, p.UpdatedAt = old.Key, old.CreatedAt, now
		if keep {
			p.Suspended = old.Suspended
		}
		if err := partnerColumns(p).update(tx, `partners`, p.Key); err != nil {
			return err
		}
		if err := Audit(tx, a); err != nil || p.Suspended == old.Suspended {
			return err
		}
		return tx.ConfigChanged()
	})
}

// Partner finds a partner by ID.
func (s Store) Partner(ctx context.Context, id string) (*surehook.Partner, error) {
	return partners.find(ctx, s.db, `WHERE id = $1`, id)
}

// ListPartners lists partners, newest first.
func (s Store) ListPartners(ctx context.Context, p surehook.Page) ([]*surehook.Partner, error) {
	return partners.page(ctx, s.db, Query{}, `key`, p)
}

var errPartnerInUse = surehook.Errorf(surehook.Conflict,
	"the partner is still in use; first revoke its keys, delete its endpoints and sentinels, close its pull sessions, and clear or change the partner of its tenants")

// checkPartnerDeletion fails unless a partner exists and nothing belongs to it.
func checkPartnerDeletion(tx Tx, id string) error {
	inUse, err := scalar[bool](tx, "partner", `SELECT EXISTS (SELECT 1 FROM surehook.tenants WHERE partner = $1 AND partner <> '')
		OR EXISTS (SELECT 1 FROM surehook.endpoints WHERE tenant = '' AND partner = $1 AND deleted = false)
		OR EXISTS (SELECT 1 FROM surehook.api_keys WHERE tenant = '' AND partner = $1 AND revoked_at = 0)
		OR EXISTS (SELECT 1 FROM surehook.pull_sessions s WHERE s.tenant = '' AND s.partner = $1 AND `+sessionHasRows+`)
		FROM surehook.partners WHERE id = $1`, id)
	if err == nil && inUse {
		return errPartnerInUse
	}
	return err
}

// detachEvents removes a partner from its events, so that no later partner with its ID can read them.
func detachEvents(ctx context.Context, db DB, partner string) error {
	for after := int64(0); ; {
		keys, err := writeValue(ctx, db, func(tx Tx) ([]int64, error) {
			if err := checkPartnerDeletion(tx, partner); err != nil {
				return nil, err
			}
			keys, err := queryKeys(tx, `SELECT key FROM surehook.events WHERE partner = $1 AND partner <> '' AND key > $2 ORDER BY key LIMIT $3`,
				partner, after, deletionEvents)
			if err != nil || len(keys) == 0 {
				return nil, err
			}
			_, err = tx.Exec(`UPDATE surehook.events SET partner = '' WHERE key = ANY($1::bigint[])`, keys)
			return keys, err
		})
		if err != nil || len(keys) < deletionEvents {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		after = keys[len(keys)-1]
	}
}

// DeletePartner deletes a partner's record, and removes the partner from its events. It refuses
// a partner that still has API keys, endpoints or tenants.
func (s Store) DeletePartner(ctx context.Context, id string, a *surehook.AuditEntry) error {
	if err := detachEvents(ctx, s.db, id); err != nil {
		return err
	}
	return s.db.Write(ctx, func(tx Tx) error {
		if err := checkPartnerDeletion(tx, id); err != nil {
			return err
		}
		suspended, err := scalar[bool](tx, "partner", `DELETE FROM surehook.partners WHERE id = $1 RETURNING suspended`, id)
		if err != nil {
			return err
		}
		if err := forgetPullSessionsOf(tx, "", id); err != nil {
			return err
		}
		if err := Audit(tx, a); err != nil || !suspended {
			return err
		}
		return tx.ConfigChanged()
	})
}

// SuspendedPartners lists the IDs of suspended partners in order.
func (s Store) SuspendedPartners(ctx context.Context) ([]string, error) {
	ids := source[string]{from: `partners`, columns: func(id *string) columns { return columns{{"id", id}} }}
	return values(ids.listOnce(ctx, s.db, `WHERE suspended <> false ORDER BY id`))
}
