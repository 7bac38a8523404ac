package engine

import (
	"context"

	"github.com/surehook/surehook"
)

// PutPartner creates or changes a partner. While it is suspended, nothing is sent
// to its endpoints and those of its tenants; what is to be delivered there waits,
// and is sent within a minute after that ends.
func (e *Engine) PutPartner(ctx context.Context, p *surehook.Partner, by Actor) error {
	if err := e.store.PutPartner(ctx, p, false, e.audit(by, "partner.put", p.ID, "", suspension(p))); err != nil {
		return err
	}
	e.config.Refresh()
	return nil
}

// NamePartner creates or renames a partner. One that is suspended stays so; p
// tells afterwards.
func (e *Engine) NamePartner(ctx context.Context, p *surehook.Partner, by Actor) error {
	return e.store.PutPartner(ctx, p, true, e.audit(by, "partner.put", p.ID, "", ""))
}

func suspension(p *surehook.Partner) string {
	if p.Suspended {
		return `{"status":"suspended"}`
	}
	return `{"status":"active"}`
}

// DeletePartner removes a partner's entry; its endpoints and tenants stay, and are
// not held any more.
func (e *Engine) DeletePartner(ctx context.Context, id string, by Actor) error {
	if err := e.store.DeletePartner(ctx, id, e.audit(by, "partner.delete", id, "", "")); err != nil {
		return err
	}
	e.config.Refresh()
	return nil
}
