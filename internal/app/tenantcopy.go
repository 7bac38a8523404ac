package app

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// TenantCopy is the result of CopyTenant.
type TenantCopy struct {
	Copied   []string `json:"copied"`   // endpoints, by ID
	Existing []string `json:"existing"` // endpoints that the target already had, and that were not changed
	Skipped  []string `json:"skipped"`  // sentinels, and the endpoints of pull sessions
}

// CopyTenant copies a tenant's entry and endpoints to another installation. The endpoints keep their IDs
// and secrets, which are encrypted with the target's master key. It changes nothing that the target
// already has, so it can be repeated after an error. A server on SQLite must be stopped.
func CopyTenant(ctx context.Context, from, to config.Config, tenant string) (TenantCopy, error) {
	c := tenantCopier{tenant: tenant, actor: "tenants copy", result: TenantCopy{Copied: []string{}, Existing: []string{}, Skipped: []string{}}}
	var sourceKeys, targetKeys [][]byte
	var err error
	opt := openOptions{noMigration: true} // a migration would keep a store's older nodes from restarting
	if c.source, sourceKeys, err = openWithKeys(ctx, from, opt); err != nil {
		return c.result, fmt.Errorf("the source: %w", err)
	}
	defer func() { _ = c.source.Close() }() // it was only read
	if c.target, targetKeys, err = openWithKeys(ctx, to, opt); err != nil {
		return c.result, fmt.Errorf("the target: %w", err)
	}
	keys := targetKeys // the first one encrypts
	for _, key := range sourceKeys {
		if !slices.ContainsFunc(keys, func(other []byte) bool { return bytes.Equal(key, other) }) {
			keys = append(keys, key)
		}
	}
	if c.keys.ring, err = seal.NewKeyring(rand.Reader, keys...); err == nil {
		err = c.run(ctx)
	}
	return c.result, errors.Join(err, c.target.Close())
}

// openWithKeys opens an existing store, and reads the master keys that it uses.
func openWithKeys(ctx context.Context, cfg config.Config, opt openOptions) (storage.Store, [][]byte, error) {
	store, err := openExisting(ctx, cfg, opt)
	if err != nil {
		return nil, nil, err
	}
	keys, err := currentKeys(cfg, cmp.Or(cfg.MasterKeyFile, filepath.Join(cfg.Data, KeyFile)))
	if err != nil {
		return nil, nil, errors.Join(err, store.Close())
	}
	ring, err := seal.NewKeyring(rand.Reader, keys...)
	if err == nil {
		err = ring.Check(ctx, store, false)
	}
	if err != nil {
		return nil, nil, errors.Join(err, store.Close())
	}
	return store, keys, nil
}

type tenantCopier struct {
	source, target storage.Store
	keys           rotation // from the source's keys to the target's
	tenant         string
	actor          string // for the audit log
	result         TenantCopy
}

func (c *tenantCopier) run(ctx context.Context) (err error) {
	if c.tenant, _, err = c.source.ApplicationID(ctx, c.tenant); err != nil {
		return err
	}
	endpoints, err := c.prepareEndpoints(ctx)
	if err != nil {
		return err
	}
	entry, err := c.source.Tenant(ctx, c.tenant)
	switch {
	case err == nil:
		err = c.copyEntry(ctx, entry)
	case surehook.CodeOf(err) != surehook.NotFound:
	case len(endpoints)+len(c.result.Existing)+len(c.result.Skipped) > 0:
		err = nil // registering a tenant is optional
	}
	if err != nil {
		return err
	}
	for _, ep := range slices.Backward(endpoints) { // oldest first
		if err := c.target.CreateEndpoint(ctx, ep, 0, c.audit("webhook.create", ep.ID)); err != nil {
			if surehook.CodeOf(err) == surehook.Conflict {
				return fmt.Errorf("copying %s: %w; the target also keeps the ID of a deleted endpoint", ep.ID, err)
			}
			return fmt.Errorf("copying %s: %w", ep.ID, err)
		}
		c.result.Copied = append(c.result.Copied, ep.ID)
	}
	return nil
}

func (c *tenantCopier) audit(action, target string) *surehook.AuditEntry {
	return &surehook.AuditEntry{Actor: c.actor, Action: action, Target: target, Tenant: c.tenant}
}

// prepareEndpoints returns the endpoints to create, newest first. It writes nothing.
func (c *tenantCopier) prepareEndpoints(ctx context.Context) (prepared []*surehook.Endpoint, err error) {
	for page := (surehook.Page{Limit: rotatePage}); ; {
		list, err := c.source.ListEndpoints(ctx, surehook.EndpointFilter{Tenant: c.tenant}, page)
		if err != nil {
			return nil, err
		}
		for _, ep := range list {
			copied, err := c.prepare(ctx, ep)
			if err != nil {
				return nil, fmt.Errorf("copying %s: %w", ep.ID, err)
			}
			if copied != nil {
				prepared = append(prepared, copied)
			}
		}
		if len(list) < page.Limit {
			return prepared, nil
		}
		page.Cursor = list[len(list)-1].Key
	}
}

// transient reports whether an endpoint belongs to a sentinel or a pull session, which are not copied.
func transient(ep *surehook.Endpoint) bool { return ep.Watches() || ep.Pulled() && ep.Inbox != ep.Key }

// prepare returns an endpoint as the target must store it, or nil if it is not to be copied.
func (c *tenantCopier) prepare(ctx context.Context, ep *surehook.Endpoint) (*surehook.Endpoint, error) {
	if transient(ep) {
		c.result.Skipped = append(c.result.Skipped, ep.ID)
		return nil, nil
	}
	_, err := c.target.Endpoint(ctx, ep.ID)
	if err == nil {
		c.result.Existing = append(c.result.Existing, ep.ID)
		return nil, nil
	}
	if surehook.CodeOf(err) != surehook.NotFound {
		return nil, err
	}
	if err := c.requireProfile(ctx, ep); err != nil {
		return nil, err
	}
	copied, _, err := c.keys.sealed(ep)
	if err != nil {
		return nil, surehook.Errorf(surehook.Conflict, "a secret cannot be decrypted; rotate or enter it again first").WithCause(err)
	}
	if copied.Pulled() {
		copied.Inbox = storage.OwnInbox
	}
	copied.EarlierFilters = nil // they describe the source's events
	copied.FilterChangedAt = time.Time{}
	return &copied, nil
}

func (c *tenantCopier) requireProfile(ctx context.Context, ep *surehook.Endpoint) error {
	if ep.ProfileDefinition == nil {
		return nil
	}
	there, err := c.target.Profile(ctx, ep.Profile)
	switch {
	case surehook.CodeOf(err) == surehook.NotFound:
		return surehook.Errorf(surehook.Conflict, "the target has no profile %s; apply it there first", ep.Profile)
	case err != nil:
		return err
	case profiles.FormatID(&there.Definition) != profiles.FormatID(ep.ProfileDefinition):
		return surehook.Errorf(surehook.Conflict, "the target's profile %s has another format; make them alike first", ep.Profile)
	}
	return nil
}

// requirePartner refuses a target in which the partner's suspension would not apply.
func (c *tenantCopier) requirePartner(ctx context.Context, id string) error {
	if id == "" {
		return nil
	}
	here, err := c.source.Partner(ctx, id)
	if surehook.CodeOf(err) == surehook.NotFound {
		return nil // registering a partner is optional
	}
	if err != nil {
		return err
	}
	there, err := c.target.Partner(ctx, id)
	switch {
	case surehook.CodeOf(err) == surehook.NotFound:
		return surehook.Errorf(surehook.Conflict, "the target has no partner %s; create it there first", id)
	case err != nil:
		return err
	case here.Suspended && !there.Suspended:
		return surehook.Errorf(surehook.Conflict, "the partner %s is suspended, but not in the target; suspend it there first", id)
	}
	return nil
}

func (c *tenantCopier) copyEntry(ctx context.Context, entry *surehook.Tenant) error {
	if err := c.requirePartner(ctx, entry.Partner); err != nil {
		return err
	}
	there, err := c.target.Tenant(ctx, c.tenant)
	if surehook.CodeOf(err) == surehook.NotFound {
		return c.createEntry(ctx, entry)
	}
	if err != nil {
		return err
	}
	if there.Partner != entry.Partner {
		return surehook.Errorf(surehook.Conflict, "the target has this tenant with another partner; correct it there first")
	}
	if entry.IsSuspended() && !there.IsSuspended() {
		return surehook.Errorf(surehook.Conflict, "the tenant is suspended, but not in the target; suspend it there first")
	}
	return c.copyApplication(ctx, entry, there)
}

func (c *tenantCopier) createEntry(ctx context.Context, entry *surehook.Tenant) error {
	there := new(*entry)
	if err := c.target.PutTenant(ctx, there, c.audit("tenant.put", c.tenant)); err != nil {
		return err
	}
	return c.copyApplication(ctx, entry, there)
}

func (c *tenantCopier) copyApplication(ctx context.Context, entry, there *surehook.Tenant) error {
	if entry.UpdatedAt.IsZero() || !there.UpdatedAt.IsZero() {
		return nil // it is not an application of the Svix API, or the target has that part too
	}
	_, err := c.target.SaveApplication(ctx, c.tenant, false, func(t *surehook.Tenant) {
		t.UID = entry.UID
		t.ThrottleRate = entry.ThrottleRate
	}, nil)
	return err
}
