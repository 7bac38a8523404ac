package sviximport

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/surehook/surehook/internal/core/event/svixid"
)

// member is an application or an endpoint.
type member interface {
	identity() resource
}

func (r resource) identity() resource { return r }

func hasSvixID(id string) bool {
	return svixid.Valid(svixid.App, id) || svixid.Valid(svixid.Endpoint, id) || svixid.Valid(svixid.Message, id)
}

var errNative = skipError("it was not created through the Svix API; create it at the destination yourself")

// inventory is a collection at the destination, after its leftovers were pruned.
type inventory[T member] struct {
	items   map[string]T      // by ID
	holders map[string]string // IDs by ID and uid
}

// takeInventory reports or prunes the items that only the destination has. With
// Options.Update, it also frees the uids that the source has moved to another item.
func takeInventory[T member](ctx context.Context, im *importer, collection string, source, destination []T, describe func(T) Item) (inventory[T], error) {
	atSource := map[string]bool{}
	sourceHolders := map[string]string{}
	for _, item := range source {
		r := item.identity()
		atSource[r.ID] = true
		if r.UID != "" {
			sourceHolders[r.UID] = r.ID
		}
	}
	inv := inventory[T]{items: map[string]T{}, holders: map[string]string{}}
	for _, item := range destination {
		r := item.identity()
		if !atSource[r.ID] {
			pruned, err := im.leftover(ctx, collection, describe(item))
			if err != nil {
				return inv, err
			}
			if pruned {
				continue
			}
		}
		inv.items[r.ID] = item
		inv.holders[r.ID] = r.ID
		next := sourceHolders[r.UID]
		if im.Update && atSource[r.ID] && next != "" && next != r.ID {
			if err := im.write(ctx, http.MethodPatch, child(collection, r.ID), fields{"uid": nil}); err != nil {
				return inv, err
			}
		} else if r.UID != "" {
			inv.holders[r.UID] = r.ID
		}
	}
	return inv, nil
}

// leftover reports or deletes an item that only the destination has.
func (im *importer) leftover(ctx context.Context, collection string, item Item) (pruned bool, err error) {
	native := !hasSvixID(item.ID)
	if native && item.Kind == "application" { // an ordinary tenant
		return false, nil
	}
	if native || !im.Prune {
		im.problem(item, differs, "it exists only at the destination; delete it if it was deleted at the source")
		return false, nil
	}
	err = im.write(ctx, http.MethodDelete, child(collection, item.ID), nil)
	if err != nil && !hasStatus(err, http.StatusNotFound) {
		return false, err
	}
	im.edit(func(r *Report) {
		r.Changes = append(r.Changes, Problem{item, "deleted", "the source does not have it"})
	})
	return true, nil
}

// rival returns the ID of another item that holds r's uid, or "".
func (inv inventory[T]) rival(r resource) string {
	if holder := inv.holders[r.UID]; holder != r.ID {
		return holder
	}
	return ""
}

func uidTaken(uid, holder string) skipError {
	return skipError(fmt.Sprintf("%q already identifies %s at the destination", uid, holder))
}

// deletions returns the IDs of an application and its endpoints that the destination's
// audit log shows as deleted.
func (im *importer) deletions(ctx context.Context, app string) (map[string]bool, error) {
	deleted := map[string]bool{}
	query := url.Values{"tenant_id": {app}, "limit": {"100"}}
	for {
		var page struct {
			Items []struct {
				Action, Target string
				Details        fields
			}
			Next string
		}
		if err := im.Destination.get(ctx, "/v1/audit-log?"+query.Encode(), &page); err != nil {
			return nil, err
		}
		for _, entry := range page.Items {
			if entry.Action == "webhook.delete" || entry.Action == "tenant.delete" && entry.Details["with_endpoints"] != nil {
				deleted[entry.Target] = true
			}
		}
		if page.Next == "" {
			return deleted, nil
		}
		query.Set("cursor", page.Next)
	}
}

var errDeleted = skipError("the destination had it, and an item that was deleted there is not imported again")
