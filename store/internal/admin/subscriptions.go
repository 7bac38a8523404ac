package admin

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
)

// subscriptions implements storage.Subscriptions.
type subscriptions struct{ db DB }

// withUIDInScope repeats the condition of the index endpoints_uid. The concatenation keeps the
// planners from choosing endpoints_scope, which would read the whole scope.
const withUIDInScope = `e.uid <> '' AND e.deleted = false AND e.tenant = $1 AND e.partner || '' = $2`

func (s subscriptions) FindSubscription(ctx context.Context, tenant, partner, uid string) (*surehook.Endpoint, error) {
	found, err := endpoints.listOnce(ctx, s.db, `WHERE `+withUIDInScope+` AND e.uid = $3`, tenant, partner, uid)
	if err != nil || len(found) == 0 {
		return nil, err
	}
	if !mcpevents.Is(found[0]) {
		return nil, surehook.Errorf(surehook.Conflict, "an endpoint has this subscription's ID as its uid")
	}
	return found[0], nil
}

func (s subscriptions) CreateSubscription(ctx context.Context, e *surehook.Endpoint, limit int, a *surehook.AuditEntry) (bool, error) {
	subscriber := mcpevents.Of(e).Subscriber
	var taken bool
	err := save(ctx, s.db, e, func(tx Tx, e *surehook.Endpoint) (err error) {
		if err := tx.Lock("subscriber " + subscriber.ID()); err != nil {
			return err
		}
		taken, err = scalar[bool](tx, "result", `SELECT EXISTS (SELECT 1 FROM surehook.endpoints e WHERE `+withUIDInScope+` AND e.uid = $3)`,
			e.Tenant, e.Partner, e.UID)
		if err != nil || taken {
			return err
		}
		if err := checkSubscriptionLimit(tx, subscriber, limit); err != nil {
			return err
		}
		return createEndpoint(tx, e, 0, a)
	})
	return err == nil && !taken, err
}

func checkSubscriptionLimit(tx Tx, subscriber mcpevents.Subscriber, limit int) error {
	if limit <= 0 {
		return nil
	}
	after, before := subscriber.IDRange()
	live, err := scalar[int](tx, "subscriptions", `SELECT count(*) FROM surehook.endpoints e WHERE `+withUIDInScope+` AND e.uid > $3 AND e.uid < $4
		AND (SELECT n.until_at FROM surehook.sentinels n WHERE n.endpoint_key = e.key) > surehook.clock()`,
		subscriber.Tenant, subscriber.Partner, after, before)
	if err != nil {
		return err
	}
	if live >= limit {
		return surehook.Errorf(surehook.LimitReached, "the limit of %d subscriptions per user has been reached; unsubscribe from one first", limit)
	}
	return nil
}

func (s subscriptions) RenewSubscription(ctx context.Context, endpoint int64, until time.Time) (bool, error) {
	return writeValue(ctx, s.db, func(tx Tx) (bool, error) {
		n, err := tx.Exec(`UPDATE surehook.sentinels SET until_at = $2 WHERE endpoint_key = $1 AND status <> 'expired' AND until_at > surehook.clock()`,
			endpoint, until)
		return n > 0, err
	})
}

func (s subscriptions) DeleteSubscriptions(ctx context.Context, keys []int64, a *surehook.AuditEntry) ([]*surehook.Endpoint, error) {
	return writeValue(ctx, s.db, func(tx Tx) ([]*surehook.Endpoint, error) {
		if _, err := tx.Exec(lockEndpoints, keys); err != nil {
			return nil, err
		}
		existing, err := endpoints.all(tx, `WHERE e.key = ANY($1::bigint[]) AND e.deleted = false`, keys)
		if err != nil {
			return nil, err
		}
		_, err = dropSentinels(tx, keys, a)
		return existing, err
	})
}

func (s subscriptions) ValidKeys(ctx context.Context, ids []string) ([]*storage.APIKey, error) {
	return apiKeys.listOnce(ctx, s.db, `WHERE id = ANY($1::text[]) AND revoked_at = 0`, TextArray(ids))
}
