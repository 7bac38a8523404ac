package mail_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// queue is a running engine whose mail queue the test works itself.
type queue struct {
	storage.MailQueue
	t      *testing.T
	e      *engine.Engine
	gone   string // the URL of a receiver that responds with 410
	policy storage.MailPolicy
}

func newQueue(t *testing.T, dsn string) *queue {
	e := enginetest.Start(t, engine.Options{Store: enginetest.Open(t, dsn), AllowNetworks: enginetest.Loopback(), MaxWebhooks: 1000})
	gone := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 410} })
	return &queue{MailQueue: engineparts.Of(e).Store, t: t, e: e, gone: gone.URL, policy: storage.MailPolicy{
		Burst: 2, Interval: time.Hour, MaxItems: 10, Recipients: func(t *surehook.Tenant) []string { return []string{t.ID + "@example.com"} },
	}}
}

// disable creates endpoints of a tenant, and returns once a delivery has disabled each.
func (q *queue) disable(tenant string, count int) {
	ctx := q.t.Context()
	var ids []string
	for range count {
		ep, _, err := q.e.CreateWebhook(ctx, engine.Webhook{Tenant: tenant, URL: q.gone, EventTypes: []string{"a"}}, engine.Actor{})
		check(q.t, err)
		ids = append(ids, ep.ID)
	}
	_, err := q.e.Publish(ctx, surehook.Event{Type: "a", Tenant: tenant, Data: []byte("1")})
	check(q.t, err)
	for _, id := range ids {
		testkit.WaitFor(q.t, patience, "the endpoint to be disabled", func() bool {
			ep, err := q.e.Store().Endpoint(ctx, id)
			return err == nil && !ep.Enabled
		})
	}
}

// take composes messages and removes them from the queue.
func (q *queue) take() (messages []*storage.MailMessage) {
	ctx := q.t.Context()
	for more := true; more; {
		var err error
		more, err = q.ComposeMail(ctx, q.policy)
		check(q.t, err)
	}
	for {
		m, err := q.ClaimMail(ctx, time.Hour)
		check(q.t, err)
		if m == nil {
			return messages
		}
		check(q.t, q.DeleteMail(ctx, m.ID))
		messages = append(messages, m)
	}
}

func TestNoMessageIsDueDuringAPause(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		q := newQueue(t, dsn)
		check(t, q.ActivateMail(t.Context(), time.Hour, time.Hour))
		q.disable("acme", 1)
		check(t, q.e.Pause(t.Context(), "", engine.Actor{}))
		if n := len(q.take()); n != 0 {
			t.Errorf("%d messages were due during the pause", n)
		}
		check(t, q.e.Resume(t.Context(), engine.Actor{}))
		if n := len(q.take()); n != 1 {
			t.Errorf("%d messages were due after the pause, want 1", n)
		}
	})
}

func TestEveryDisablingIsReportedOnceWithinTheAllowance(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		q := newQueue(t, dsn)
		check(t, q.ActivateMail(t.Context(), time.Hour, time.Hour))
		random := rand.New(rand.NewPCG(1, 2))
		unreported := map[string]int{}
		messages := map[string]int{}
		count := func() {
			for _, m := range q.take() {
				messages[m.Tenant]++
				unreported[m.Tenant] -= m.Digest.Counts[storage.Disabled]
				if want := min(m.Digest.Counts[storage.Disabled], q.policy.MaxItems); len(m.Digest.Items) != want {
					t.Errorf("%d items, want %d", len(m.Digest.Items), want)
				}
			}
		}
		for round := range 16 {
			tenant := fmt.Sprint("t", random.IntN(3))
			n := 1 + random.IntN(4)
			if round == 0 {
				n = 210 // more than one batch of notices
			}
			q.disable(tenant, n)
			unreported[tenant] += n
			count()
		}
		for tenant, n := range messages {
			if n != q.policy.Burst+1 {
				t.Errorf("%s got %d messages", tenant, n)
			}
		}
		q.policy.Burst++ // as after one interval
		count()
		for tenant, n := range unreported {
			if n != 0 {
				t.Errorf("%s has %d unreported disablings", tenant, n)
			}
		}
	})
}

func TestNoNoticeIsStoredWithoutASender(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		q := newQueue(t, dsn)
		q.disable("a", 1)
		check(t, q.ActivateMail(t.Context(), time.Hour, time.Hour))
		if got := q.take(); len(got) > 0 {
			t.Errorf("%+v", got[0])
		}
	})
}

func TestARecipientsMessagesKeepTheirOrderAndFailuresAreListed(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		q := newQueue(t, dsn)
		ctx := t.Context()
		check(t, q.ActivateMail(ctx, time.Hour, time.Hour))
		for range 2 {
			q.disable("a", 1)
			_, err := q.ComposeMail(ctx, q.policy)
			check(t, err)
		}
		first, err := q.ClaimMail(ctx, time.Hour)
		check(t, err)
		check(t, q.RetryMail(ctx, first.ID, time.Hour, "451"))
		if got := q.take(); len(got) > 0 {
			t.Errorf("%+v overtook a deferred message", got[0])
		}
		check(t, q.RejectMail(ctx, first.ID, "550"))
		if got := q.take(); len(got) != 1 {
			t.Errorf("%d messages after the first was rejected", len(got))
		}
		for tenant, want := range map[string]int{"": 1, "a": 1, "b": 0} {
			got, err := q.MailFailures(ctx, tenant, 10)
			check(t, err)
			if len(got) != want || want > 0 && got[0].Error != "550" {
				t.Errorf("failures of %q: %+v", tenant, got)
			}
		}
	})
}

func TestAQueuedMessageHasTheRuleOfACustomProfile(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		q := newQueue(t, dsn)
		check(t, q.ActivateMail(t.Context(), time.Hour, time.Hour))
		definition := surehook.ProfileDefinition{Disable: &surehook.ProfileDisable{Failures: 7, Hours: 1.5, Gone: true}}
		_, err := q.e.PutProfile(t.Context(), "legacy", definition, new(true), engine.Actor{})
		check(t, err)
		q.disable("acme", 1)
		messages := q.take()
		if len(messages) != 1 {
			t.Fatalf("%d messages", len(messages))
		}
		if rule := messages[0].Digest.Items[0].CustomRule; rule.After != 7 || rule.Over != 90*time.Minute {
			t.Errorf("the rule is %+v", rule)
		}
	})
}
