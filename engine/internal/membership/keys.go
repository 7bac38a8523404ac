package membership

import (
	"context"
	"fmt"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/storage"
)

const endpointPage = 500

// keyStore is the part of a store that the checks of master keys need.
type keyStore interface {
	storage.Settings
	ListEndpoints(ctx context.Context, f surehook.EndpointFilter, p surehook.Page) ([]*surehook.Endpoint, error)
}

// checkStoredKeys fails if an endpoint still needs a master key of the store that this node
// lacks. It returns the IDs of the store's keys, or none if the operator has declared them lost.
func (m *Member) checkStoredKeys(ctx context.Context) (known []string, err error) {
	if m.opt.KeyLost {
		return nil, nil
	}
	known, err = m.opt.Keys.StoreKeys(ctx, m.opt.Store)
	if err != nil {
		return nil, err
	}
	// Only recorded keys count. An endpoint under any other key is damaged, or its key was
	// declared lost, and neither may keep the node from starting.
	lacking := slices.DeleteFunc(slices.Clone(known), func(id string) bool { return slices.Contains(m.opt.Keys.IDs(), id) })
	if len(lacking) == 0 {
		return known, nil
	}
	for page := (surehook.Page{Limit: endpointPage}); ; {
		endpoints, err := m.opt.Store.ListEndpoints(ctx, surehook.EndpointFilter{}, page)
		if err != nil {
			return nil, err
		}
		for _, ep := range endpoints {
			if slices.ContainsFunc(credential.KeyIDs(ep), func(id string) bool { return slices.Contains(lacking, id) }) {
				return nil, fmt.Errorf("the master key rotation is not finished: endpoint %s is still encrypted with a key that this node lacks; "+
					`list both keys, the new one first, and run "surehook secrets rotate-master"; if the old key is lost, start once with --master-key-lost`, ep.ID)
			}
			page.Cursor = ep.Key
		}
		if len(endpoints) < page.Limit {
			return known, nil
		}
	}
}

// checkRunningNodes fails unless a node with the keys own, and every running node, can read
// what the other encrypts. It ignores nodes whose key is not known, because it was declared lost.
func checkRunningNodes(list *storage.NodeList, own, known []string) error {
	for _, other := range list.Running() {
		if !slices.Contains(known, other.EncryptionKey()) {
			continue
		}
		if !slices.Contains(other.Keys, own[0]) {
			return fmt.Errorf("the running node %s lacks this node's first master key, and could not decrypt new secrets; "+
				"restart every node with the keys in the order old, new before any node gets the order new, old", other.Name)
		}
		if !slices.Contains(own, other.EncryptionKey()) {
			return fmt.Errorf("the running node %s encrypts with a master key that this node lacks; "+
				`restart every node with the keys in the order new, old, and run "surehook secrets rotate-master --online" before you remove the old key`, other.Name)
		}
	}
	return nil
}
