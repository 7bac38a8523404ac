package engine

import (
	"context"

	"github.com/surehook/surehook"
)

// PutPartner creates or changes a partner. While it is suspended, nothing is sent
// to its endpoints and those of its tenants; what is to be delivered there waits,
// and is sent within a minute after that ends.
func (e *Engine) PutPartner(ctx context.Context, p *surehook.Partner, by Actor) error {
	return e.tenants.PutPartner(ctx, p, by)
}

// NamePartner creates or renames a partner. One that is suspended stays so; p
// tells afterwards.
func (e *Engine) NamePartner(ctx context.Context, p *surehook.Partner, by Actor) error {
	return e.tenants.NamePartner(ctx, p, by)
}

// DeletePartner removes a partner's entry; its endpoints and tenants stay, and are
// not held any more.
func (e *Engine) DeletePartner(ctx context.Context, id string, by Actor) error {
	return e.tenants.DeletePartner(ctx, id, by)
}
