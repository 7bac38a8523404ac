package engine

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/core/text/rawjson"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/profile"
	"github.com/surehook/surehook/signing"
)

const noticesAtOnce = 16 // for one cause

// noticeDelays precede the attempts to send terminated.
var noticeDelays = []time.Duration{0, 2 * time.Second, 10 * time.Second, time.Minute}

func (su *subscriptions) List(ctx context.Context, keep func(*surehook.Endpoint) bool) ([]*surehook.Endpoint, error) {
	if err := su.reload(ctx); err != nil {
		return nil, err
	}
	return su.sentinels.index.Subscriptions(keep), nil
}

func (su *subscriptions) CheckAccessWith(check func(context.Context) error) {
	su.check.Store(&check)
	su.wakeCheck()
}

// checkAccess does nothing in an engine without a server, which does not know the rules of access.
func (su *subscriptions) checkAccess(ctx context.Context) error {
	if check := su.check.Load(); check != nil {
		return (*check)(ctx)
	}
	return nil
}

func (su *subscriptions) End(ctx context.Context, endpoints []*surehook.Endpoint, cause *mcpevents.Error, by engineparts.Actor) (int, error) {
	audit := su.sentinels.audit(Actor(by), "sentinel.remove", "", "", "")
	if cause != nil {
		audit.Details = "{" + string(rawjson.AppendMember(nil, "reason", cause.Message)) + "}"
	}
	var ended []*surehook.Endpoint
	var failure error
	for batch := range slices.Chunk(endpoints, reapStep) {
		deleted, err := su.deleteBatch(ctx, batch, audit)
		ended = append(ended, deleted...)
		if err != nil {
			failure = err
		}
	}
	ended = slices.DeleteFunc(ended, func(ep *surehook.Endpoint) bool { return !su.live(ep) })
	if cause != nil {
		su.announce(ended, cause)
	}
	return len(ended), failure
}

// deleteBatch halves a batch that fails, so that one locked row does not keep the other subscriptions alive.
func (su *subscriptions) deleteBatch(ctx context.Context, batch []*surehook.Endpoint, audit *surehook.AuditEntry) (deleted []*surehook.Endpoint, err error) {
	keys := make([]int64, len(batch))
	for i, ep := range batch {
		keys[i] = ep.Key
	}
	err = su.sentinels.config.Change(func() (err error) {
		deleted, err = su.store.DeleteSubscriptions(ctx, keys, audit)
		return err
	})
	if err == nil {
		return deleted, nil
	}
	if len(batch) == 1 || su.reload(ctx) != nil { // a store that cannot be read would fail for each half
		return nil, err
	}
	first, firstErr := su.deleteBatch(ctx, batch[:len(batch)/2], audit)
	second, secondErr := su.deleteBatch(ctx, batch[len(batch)/2:], audit)
	return append(first, second...), cmp.Or(firstErr, secondErr)
}

// prepareTenantEnd precedes the deletion of a tenant's endpoints, which takes their secrets with
// it. Call the result after the deletion.
func (su *subscriptions) prepareTenantEnd(tenant string) (announce func()) {
	su.sentinels.config.Refresh()
	ending := su.sentinels.index.Subscriptions(func(ep *surehook.Endpoint) bool { return ep.Tenant == tenant })
	return func() { su.announce(ending, mcpevents.Forbidden("the tenant's access has ended")) }
}

// notice is a terminated message that has not been delivered yet.
type notice struct {
	to   *surehook.Endpoint
	id   string
	done bool
}

// announce sends terminated to deleted subscriptions, in the background. The messages are not
// stored, because the secrets must not outlast the access. A client that misses one is refused
// at its next renewal.
func (su *subscriptions) announce(ended []*surehook.Endpoint, cause *mcpevents.Error) {
	sn := su.sentinels
	var notices []*notice
	for _, ep := range ended {
		sn.log.Info("ended an MCP subscription", "webhook_id", ep.ID, "reason", cause.Message)
		if ep.Profile == mcpevents.ProfileSEP {
			notices = append(notices, &notice{to: ep, id: sn.newID("msg_terminated")})
		}
	}
	gate := sn.challenger.gate
	if len(notices) == 0 || gate.Enter() != nil {
		return
	}
	defer gate.Leave()
	gate.Go(func() { su.sendNotices(gate.Context(), notices, cause) })
}

func (su *subscriptions) sendNotices(ctx context.Context, notices []*notice, cause *mcpevents.Error) {
	var err error
	for _, delay := range noticeDelays {
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return
		}
		var round errgroup.Group
		round.SetLimit(noticesAtOnce)
		for _, n := range notices {
			round.Go(func() error { return su.sendNotice(ctx, n, cause) })
		}
		if err = round.Wait(); err == nil {
			return
		}
		notices = slices.DeleteFunc(notices, func(n *notice) bool { return n.done })
	}
	su.sentinels.log.Warn("cannot tell MCP clients that their subscriptions ended", "subscriptions", len(notices), "error", err)
}

func (su *subscriptions) sendNotice(ctx context.Context, n *notice, cause *mcpevents.Error) error {
	sn := su.sentinels
	body, err := json.Marshal(map[string]any{"type": "terminated", "error": cause})
	if err != nil {
		return err
	}
	target, err := sn.challenger.client.ParseURL(n.to.URL)
	if err != nil {
		return err
	}
	raw, err := sn.secrets.Keys.Open(seal.SecretTable, seal.CurrentColumn, n.to.ID, n.to.Secrets.Current)
	if err != nil {
		return err
	}
	secret, err := signing.RawSecret(raw)
	if err != nil {
		return err
	}
	res, err := sn.challenger.post(ctx, controlMessage{id: n.id, subscription: n.to.UID, to: target, secret: secret, body: body})
	if err != nil {
		return err
	}
	if profile.Classify(profile.Sentinel, res.Code, res.Status) == profile.Retry {
		return errors.New(string(res.Code))
	}
	n.done = true
	return nil
}
