package admin

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var earlierSubscriptions = source[storage.EarlierSubscription]{from: `earlier_subscriptions`, columns: earlierSubscriptionColumns}

func earlierSubscriptionColumns(s *storage.EarlierSubscription) columns {
	return columns{{"endpoint_key", &s.Endpoint}, {"after_key", &s.After}, {"last_key", &s.Last},
		{"event_types", &s.EventTypes}, {"subjects", &s.Subjects}, {"identities", &s.Identities}}
}

// retireSubscription stores a locked endpoint's old subscription, if an update replaces it.
func retireSubscription(tx Tx, old, e *surehook.Endpoint) (err error) {
	if slices.Equal(old.EventTypes, e.EventTypes) && slices.Equal(old.Subjects, e.Subjects) && slices.Equal(old.Identities, e.Identities) {
		return nil
	}
	retired := storage.EarlierSubscription{Endpoint: old.Key, EventTypes: old.EventTypes, Subjects: old.Subjects, Identities: old.Identities}
	retired.After, err = scalar[int64](tx, "result", `SELECT coalesce(max(last_key), 0) FROM surehook.earlier_subscriptions WHERE endpoint_key = $1`, old.Key)
	if err != nil {
		return err
	}
	if retired.Last, err = tx.LastEventKey(); err != nil {
		return err
	}
	if _, err := append(earlierSubscriptionColumns(&retired), column{"version", &old.Version}).insert(tx, `earlier_subscriptions`, `DO NOTHING`); err != nil {
		return err
	}
	_, err = tx.Exec(`DELETE FROM surehook.earlier_subscriptions WHERE endpoint_key = $1 AND version <= (
		SELECT version FROM surehook.earlier_subscriptions WHERE endpoint_key = $1 ORDER BY version DESC LIMIT 1 OFFSET $2)`, old.Key, storage.MaxEarlierSubscriptions)
	return err
}

// subscriptionHistory reads the earlier subscriptions of some endpoints that apply to events from a key on.
func subscriptionHistory(tx Tx, endpoints []int64, from int64) (map[int64]storage.SubscriptionHistory, error) {
	rows, err := earlierSubscriptions.all(tx, `WHERE endpoint_key = ANY($1::bigint[]) AND last_key >= $2`, endpoints, from)
	byEndpoint := map[int64]storage.SubscriptionHistory{}
	for _, s := range rows {
		byEndpoint[s.Endpoint] = append(byEndpoint[s.Endpoint], *s)
	}
	return byEndpoint, err
}

func (r recovery) SubscriptionHistory(ctx context.Context, endpoint int64) (storage.SubscriptionHistory, error) {
	return values(earlierSubscriptions.list(ctx, r.db, `WHERE endpoint_key = $1`, endpoint))
}
