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

// DeletePartner deletes a partner's record, which ends its suspension.
func (s Store) DeletePartner(ctx context.Context, id string, a *surehook.AuditEntry) error {
	return s.db.Write(ctx, func(tx Tx) error {
		suspended, err := scalar[bool](tx, "partner", `DELETE FROM surehook.partners WHERE id = $1 RETURNING suspended`, id)
		if err != nil {
			return err
		}
		if err := Audit(tx, a); err != nil || !suspended {
			return err
		}
		return tx.ConfigChanged()
	})
}

// Suspended lists the IDs of suspended partners in order.
func (s Store) Suspended(ctx context.Context) ([]string, error) {
	ids := source[string]{from: `partners`, columns: func(id *string) columns { return columns{{"id", id}} }}
	return values(ids.listOnce(ctx, s.db, `WHERE suspended <> false ORDER BY id`))
}
