package access

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
)

// Rights answers what an API key may see. Unlike a Principal, it cannot call a use case.
type Rights interface {
	Sees(tenant string) bool
	SeesType(t *surehook.EventType) bool
	MayReceive(t *surehook.EventType) bool
}

// KeyRights returns the rights of the API keys that are still valid, by their IDs.
func (p *Policy) KeyRights(ctx context.Context, keyIDs []string) (map[string]Rights, error) {
	rights := map[string]Rights{}
	for ids := range slices.Chunk(keyIDs, 1000) {
		keys, err := p.store.ValidKeys(ctx, ids)
		if err != nil {
			return nil, err
		}
		for _, key := range keys {
			rights[key.ID] = &Principal{Key: key, tenants: p.e}
		}
	}
	return rights, nil
}
