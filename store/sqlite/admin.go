package sqlite

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/credential"
	"github.com/surehook/surehook/internal/core/tenantstore"
	"github.com/surehook/surehook/store/internal/admin"
)

// These methods forward to the SQL that both stores share. They are declared here
// because methods promoted from another package are missing from the documentation.

var _ tenantstore.Updater = (*Store)(nil)

// PutTenant implements surehook.Tenants. Which partner a tenant belongs to
// decides who sees its events, so appends must match again when that changes.
func (s *Store) PutTenant(ctx context.Context, t *surehook.Tenant, a *surehook.AuditEntry) error {
	return admin.PutTenant(ctx, adminDB{s}, t, nil, a)
}

// UpdateTenant applies change to the stored tenant, or to a new one, in one transaction.
func (s *Store) UpdateTenant(ctx context.Context, id string, change func(*surehook.Tenant), a *surehook.AuditEntry) (*surehook.Tenant, error) {
	t := &surehook.Tenant{ID: id}
	return t, admin.PutTenant(ctx, adminDB{s}, t, change, a)
}

// Tenant implements surehook.Tenants.
func (s *Store) Tenant(ctx context.Context, id string) (*surehook.Tenant, error) {
	return admin.Tenant(ctx, adminDB{s}, id)
}

// ListTenants implements surehook.Tenants, newest first.
func (s *Store) ListTenants(ctx context.Context, partner string, p surehook.Page) ([]*surehook.Tenant, error) {
	return admin.ListTenants(ctx, adminDB{s}, partner, p)
}

// DeleteTenant implements surehook.Tenants.
func (s *Store) DeleteTenant(ctx context.Context, id string, a *surehook.AuditEntry) error {
	return admin.DeleteTenant(ctx, adminDB{s}, id, a)
}

// ListAudit implements surehook.Tenants.
func (s *Store) ListAudit(ctx context.Context, tenant string, p surehook.Page) ([]surehook.AuditEntry, error) {
	return admin.ListAudit(ctx, adminDB{s}, tenant, p)
}

// AuditOf implements surehook.Tenants.
func (s *Store) AuditOf(ctx context.Context, target string, p surehook.Page) ([]surehook.AuditEntry, error) {
	return admin.AuditOf(ctx, adminDB{s}, target, p)
}

// PutPartner implements surehook.Tenants.
func (s *Store) PutPartner(ctx context.Context, p *surehook.Partner, keep bool, a *surehook.AuditEntry) error {
	return admin.PutPartner(ctx, adminDB{s}, p, keep, a)
}

// Partner implements surehook.Tenants.
func (s *Store) Partner(ctx context.Context, id string) (*surehook.Partner, error) {
	return admin.Partner(ctx, adminDB{s}, id)
}

// ListPartners implements surehook.Tenants, newest first.
func (s *Store) ListPartners(ctx context.Context, p surehook.Page) ([]*surehook.Partner, error) {
	return admin.ListPartners(ctx, adminDB{s}, p)
}

// DeletePartner implements surehook.Tenants.
func (s *Store) DeletePartner(ctx context.Context, id string, a *surehook.AuditEntry) error {
	return admin.DeletePartner(ctx, adminDB{s}, id, a)
}

// Suspended implements surehook.Tenants.
func (s *Store) Suspended(ctx context.Context) ([]string, error) {
	return admin.Suspended(ctx, adminDB{s})
}

// CreateEndpoint implements surehook.Endpoints.
func (s *Store) CreateEndpoint(ctx context.Context, e *surehook.Endpoint, limit int, a *surehook.AuditEntry) error {
	return admin.CreateEndpoint(ctx, adminDB{s}, e, limit, a)
}

// UpdateEndpoint implements surehook.Endpoints. change may be called more than
// once, each time with the stored row; it runs in the writer, so it must be
// quick.
func (s *Store) UpdateEndpoint(ctx context.Context, id string, change func(*surehook.Endpoint) error, a *surehook.AuditEntry) (*surehook.Endpoint, error) {
	return admin.UpdateEndpoint(ctx, adminDB{s}, id, change, a)
}

// DeleteEndpoint implements surehook.Endpoints.
func (s *Store) DeleteEndpoint(ctx context.Context, id string, a *surehook.AuditEntry) error {
	return admin.DeleteEndpoint(ctx, adminDB{s}, id, a)
}

// Endpoint implements surehook.Endpoints.
func (s *Store) Endpoint(ctx context.Context, id string) (*surehook.Endpoint, error) {
	return admin.Endpoint(ctx, adminDB{s}, id)
}

// Tombstone implements surehook.Endpoints.
func (s *Store) Tombstone(ctx context.Context, key int64) (*surehook.Endpoint, error) {
	if credential.Provide(ctx, credential.Store{Vault: &s.vault, SealExisting: s.sealExisting}) {
		return nil, notFound("endpoint")
	}
	return admin.Tombstone(ctx, adminDB{s}, key)
}

// ListEndpoints implements surehook.Endpoints, newest first.
func (s *Store) ListEndpoints(ctx context.Context, f surehook.EndpointFilter, p surehook.Page) ([]*surehook.Endpoint, error) {
	return admin.ListEndpoints(ctx, adminDB{s}, f, p)
}

// Changes implements surehook.Endpoints.
func (s *Store) Changes(ctx context.Context, version int64) ([]*surehook.Endpoint, int64, error) {
	return admin.Changes(ctx, adminDB{s}, version)
}

// CreateKey implements surehook.Keys.
func (s *Store) CreateKey(ctx context.Context, k *surehook.APIKey, a *surehook.AuditEntry) error {
	return admin.CreateKey(ctx, adminDB{s}, k, a)
}

// KeyByHash implements surehook.Keys.
func (s *Store) KeyByHash(ctx context.Context, hash []byte) (*surehook.APIKey, error) {
	return admin.KeyByHash(ctx, adminDB{s}, hash)
}

// ListKeys implements surehook.Keys, newest first.
func (s *Store) ListKeys(ctx context.Context, p surehook.Page) ([]*surehook.APIKey, error) {
	return admin.ListKeys(ctx, adminDB{s}, p)
}

// RevokeKey implements surehook.Keys. A key that was revoked stays so, since
// then.
func (s *Store) RevokeKey(ctx context.Context, id string, a *surehook.AuditEntry) error {
	return admin.RevokeKey(ctx, adminDB{s}, id, a)
}

// Setting implements surehook.Settings.
func (s *Store) Setting(ctx context.Context, name string) ([]byte, error) {
	return admin.Setting(ctx, adminDB{s}, name)
}

// PutSetting implements surehook.Settings.
func (s *Store) PutSetting(ctx context.Context, name string, value []byte, overwrite bool) ([]byte, error) {
	return admin.PutSetting(ctx, adminDB{s}, name, value, overwrite)
}

// Reserve implements surehook.Settings.
func (s *Store) Reserve(ctx context.Context, scope, key string, hash []byte) (requestHash, answer []byte, err error) {
	return admin.Reserve(ctx, adminDB{s}, scope, key, hash)
}

// Unreserve implements surehook.Settings.
func (s *Store) Unreserve(ctx context.Context, scope, key string) error {
	return admin.Unreserve(ctx, adminDB{s}, scope, key)
}

// Remember implements surehook.Settings, and forgets some of what is older than
// a day.
func (s *Store) Remember(ctx context.Context, scope, key string, requestHash, answer []byte) error {
	return admin.Remember(ctx, adminDB{s}, scope, key, requestHash, answer)
}

// OpenSession implements surehook.Sessions.
func (s *Store) OpenSession(ctx context.Context, n *surehook.Session, link []byte, a *surehook.AuditEntry) error {
	return admin.OpenSession(ctx, adminDB{s}, n, link, a)
}

// Session implements surehook.Sessions.
func (s *Store) Session(ctx context.Context, hash []byte) (*surehook.Session, error) {
	return admin.Session(ctx, adminDB{s}, hash)
}

// UseSession implements surehook.Sessions.
func (s *Store) UseSession(ctx context.Context, hash []byte, at time.Time) error {
	return admin.UseSession(ctx, adminDB{s}, hash, at)
}

// EndSession implements surehook.Sessions.
func (s *Store) EndSession(ctx context.Context, hash []byte) error {
	return admin.EndSession(ctx, adminDB{s}, hash)
}

// PutEventType implements surehook.Catalogue.
func (s *Store) PutEventType(ctx context.Context, t *surehook.EventType, a *surehook.AuditEntry) error {
	return admin.PutEventType(ctx, adminDB{s}, t, a)
}

// EventTypes implements surehook.Catalogue, by name.
func (s *Store) EventTypes(ctx context.Context) ([]*surehook.EventType, error) {
	return admin.EventTypes(ctx, adminDB{s})
}

// DeleteEventType implements surehook.Catalogue.
func (s *Store) DeleteEventType(ctx context.Context, name string, a *surehook.AuditEntry) error {
	return admin.DeleteEventType(ctx, adminDB{s}, name, a)
}

// CreateReplay implements surehook.Replays. It fills in Key and times, and
// Total unless it is set.
func (s *Store) CreateReplay(ctx context.Context, r *surehook.Replay, a *surehook.AuditEntry) error {
	return admin.CreateReplay(ctx, adminDB{s}, r, s.estimate, a)
}

// AdvanceReplay implements surehook.Replays. Events that are gone by now are
// left out. r gets what is stored after: a repeat adds nothing to Queued.
func (s *Store) AdvanceReplay(ctx context.Context, r *surehook.Replay, events []int64) error {
	return admin.AdvanceReplay(ctx, adminDB{s}, r, events)
}

// GetReplay implements surehook.Replays.
func (s *Store) GetReplay(ctx context.Context, id string) (*surehook.Replay, error) {
	return admin.GetReplay(ctx, adminDB{s}, id)
}

// ListReplays implements surehook.Replays.
func (s *Store) ListReplays(ctx context.Context, endpoint int64, of surehook.Viewer, p surehook.Page) ([]*surehook.Replay, error) {
	return admin.ListReplays(ctx, adminDB{s}, endpoint, of, p)
}

// RunningReplays implements surehook.Replays, oldest first.
func (s *Store) RunningReplays(ctx context.Context) ([]*surehook.Replay, error) {
	return admin.RunningReplays(ctx, adminDB{s})
}

// EndReplay implements surehook.Replays.
func (s *Store) EndReplay(ctx context.Context, id string, state surehook.ReplayState, errText string, a *surehook.AuditEntry) error {
	return admin.EndReplay(ctx, adminDB{s}, id, state, errText, a)
}

// WatchPoll implements surehook.Polls.
func (s *Store) WatchPoll(ctx context.Context, provider, subject, sentinel string, state []byte, wait time.Duration) error {
	return admin.WatchPoll(ctx, adminDB{s}, provider, subject, sentinel, state, wait)
}

// UnwatchPoll implements surehook.Polls.
func (s *Store) UnwatchPoll(ctx context.Context, provider, subject, sentinel string) error {
	return admin.UnwatchPoll(ctx, adminDB{s}, provider, subject, sentinel)
}

// SavePoll implements surehook.Polls.
func (s *Store) SavePoll(ctx context.Context, p *surehook.Poll, wait time.Duration) (bool, error) {
	return admin.SavePoll(ctx, adminDB{s}, p, wait)
}

// OpenPullSession implements surehook.PullSessions.
func (s *Store) OpenPullSession(ctx context.Context, session *surehook.PullSession, idle time.Duration, anew bool, a *surehook.AuditEntry) error {
	return admin.OpenPullSession(ctx, adminDB{s}, session, idle, anew, a)
}

// PullSession implements surehook.PullSessions.
func (s *Store) PullSession(ctx context.Context, tenant, partner, id string) (*surehook.PullSession, error) {
	return admin.PullSession(ctx, adminDB{s}, tenant, partner, id)
}

// PullSessionOf implements surehook.PullSessions.
func (s *Store) PullSessionOf(ctx context.Context, inbox int64) (*surehook.PullSession, error) {
	return admin.PullSessionOf(ctx, adminDB{s}, inbox)
}

// ListPullSessions implements surehook.PullSessions.
func (s *Store) ListPullSessions(ctx context.Context, of surehook.Viewer, p surehook.Page) ([]*surehook.PullSession, error) {
	return admin.ListPullSessions(ctx, adminDB{s}, of, p)
}

// IdlePullSessions implements surehook.PullSessions.
func (s *Store) IdlePullSessions(ctx context.Context, idle time.Duration, limit int) ([]*surehook.PullSession, error) {
	return admin.IdlePullSessions(ctx, adminDB{s}, idle, limit)
}

// EndedPullSessions implements surehook.PullSessions.
func (s *Store) EndedPullSessions(ctx context.Context, limit int) ([]*surehook.PullSession, error) {
	return admin.EndedPullSessions(ctx, adminDB{s}, limit)
}
