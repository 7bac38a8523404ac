package engine

import (
	"context"
	"fmt"

	"github.com/surehook/surehook"
)

// A tenant's ID can be used again, so a deletion leaves nothing that the next tenant could read.
// The entry goes last, so that a deletion that has failed can be repeated.

var errTenantHasData = surehook.Errorf(surehook.Conflict,
	"the tenant still has events, which the next tenant with its ID could read; erase them first (surehook events erase --tenant)")

func (tn *tenants) DeleteTenant(ctx context.Context, id string, by Actor) error {
	names, err := tn.namesOf(ctx, id)
	if err != nil {
		return err
	}
	if err := tn.checkDeletion(ctx, names); err != nil {
		return err
	}
	if err := tn.clear(ctx, names, by); err != nil {
		return err
	}
	if err := tn.config.WriteTenant(id, func() (string, error) {
		return "", tn.store.DeleteTenant(ctx, id, tn.audit(by, "tenant.delete", id, id, ""))
	}); err != nil {
		return err
	}
	tn.names.Reset()
	tn.config.Refresh()
	return nil
}

func (tn *tenants) DeleteApplication(ctx context.Context, id string, by Actor) error {
	names, err := tn.namesOf(ctx, id)
	if err != nil {
		return err
	}
	announce := tn.prepareEnd(id)
	if err := tn.clear(ctx, names, by); err != nil {
		return err
	}
	err = tn.config.Change(func() error {
		return tn.config.WriteTenant(id, func() (string, error) {
			return "", tn.store.DeleteApplication(ctx, id, tn.audit(by, "tenant.delete", id, id, `{"with_endpoints":true}`))
		})
	})
	if err == nil {
		announce()
	}
	return err
}

// namesOf returns a registered tenant's ID, followed by its uid if that can have events of its own.
func (tn *tenants) namesOf(ctx context.Context, id string) ([]string, error) {
	t, err := tn.store.Tenant(ctx, id)
	if err != nil {
		return nil, err
	}
	if t.UID == "" || t.UID == id {
		return []string{id}, nil
	}
	uid, err := tn.ownUID(ctx, t)
	if err != nil || uid == "" {
		return []string{id}, err
	}
	return []string{id, uid}, nil
}

// checkDeletion refuses a tenant that is not offboarded and erased. Both steps destroy
// something that cannot be restored, so the caller has to ask for them.
func (tn *tenants) checkDeletion(ctx context.Context, names []string) error {
	if err := tn.store.CheckTenantDeletion(ctx, names[0]); err != nil {
		return err
	}
	for _, name := range names {
		hasData, err := tn.hasData(ctx, name)
		if err != nil {
			return err
		}
		if hasData {
			return errTenantHasData
		}
	}
	return nil
}

// clear closes the pull sessions and deletes the events that are stored under a tenant's names.
func (tn *tenants) clear(ctx context.Context, names []string, by Actor) error {
	for _, name := range names {
		if err := tn.closeSessions(ctx, name, by); err != nil {
			return fmt.Errorf("closing the tenant's pull sessions: %w", err)
		}
		if err := tn.deleteHistory(ctx, name); err != nil {
			return err
		}
	}
	return nil
}
