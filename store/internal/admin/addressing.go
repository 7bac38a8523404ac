package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/surehook/surehook"
)

// idOfName is the expression for selectEachOr that finds an endpoint by a tenant and a name. A uid
// means a deleted endpoint only if no other has it. The concatenations keep the planner from
// the indexes that list a whole scope. The function surehook.endpoint_ids has the same rule.
const idOfName = `
	(SELECT e.id FROM surehook.endpoints e WHERE e.uid = v.column3 AND e.uid <> '' AND e.deleted = false AND e.tenant = v.column2 AND e.partner || '' = ''),
	(SELECT e.id FROM surehook.endpoints e WHERE e.id = v.column3 AND e.tenant || '' = v.column2 AND e.partner || '' = ''),
	(SELECT e.id FROM surehook.endpoints e WHERE e.uid = v.column3 AND e.uid <> '' AND e.deleted = true AND e.tenant = v.column2 AND e.partner || '' = ''
		ORDER BY e.key DESC LIMIT 1)`

// addressing implements storage.Addressing. It reads the store, because a node's cache may
// not know yet that a uid has moved to a new endpoint.
type addressing struct{ db DB }

func (a addressing) ResolveWebhookIDs(ctx context.Context, events []*surehook.Event) (refusals []error, err error) {
	names := collectNames(events)
	read := a.db.Read
	if len(names.rows) == 1 {
		read = a.db.ReadOnce
	}
	if err := read(ctx, names.lookUp); err != nil {
		return nil, err
	}
	for _, ev := range events {
		refusals = append(refusals, names.resolve(ev))
	}
	return refusals, nil
}

// ResolveWebhookIDs is storage.Addressing.Resolve for one event in a transaction.
func ResolveWebhookIDs(tx Tx, ev *surehook.Event) error {
	names := collectNames([]*surehook.Event{ev})
	if err := names.lookUp(tx); err != nil {
		return err
	}
	return names.resolve(ev)
}

// endpointNames has each distinct pair of a tenant and a name in some events.
type endpointNames struct {
	rows  [][]string
	index map[[2]string]int // in rows and ids
	ids   []string          // empty for an unknown name
}

func collectNames(events []*surehook.Event) *endpointNames {
	n := &endpointNames{index: map[[2]string]int{}}
	for _, ev := range events {
		for _, name := range ev.WebhookIDs {
			pair := [2]string{ev.Tenant, name}
			if _, seen := n.index[pair]; !seen {
				n.index[pair] = len(n.rows)
				n.rows = append(n.rows, pair[:])
			}
		}
	}
	return n
}

func (n *endpointNames) lookUp(tx Tx) (err error) {
	n.ids, err = selectEachOr[string](tx, idOfName, `''`, n.rows)
	return err
}

// resolve gives the event a new list, because the old one belongs to the publisher.
func (n *endpointNames) resolve(ev *surehook.Event) error {
	var ids []string
	for i, name := range ev.WebhookIDs {
		id := n.ids[n.index[[2]string{ev.Tenant, name}]]
		if id == "" {
			return errUnknownEndpoint(ev, i)
		}
		ids = append(ids, id)
	}
	slices.Sort(ids)
	ev.WebhookIDs = slices.Compact(ids)
	return nil
}

// errUnknownEndpoint is the same whether or not another scope has the name.
func errUnknownEndpoint(ev *surehook.Event, i int) error {
	path := fmt.Sprintf("webhook_ids[%d]", i)
	if ev.Tenant == "" {
		return surehook.Invalid(path, "is not the ID or uid of a platform endpoint; for a tenant's endpoint, set tenant_id")
	}
	return surehook.Invalid(path, "is not the ID or uid of an endpoint of the event's tenant")
}
