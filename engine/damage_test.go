package engine_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// eventDamage has an assignment that damages each of the events with these IDs.
var eventDamage = map[string]string{
	"bad-data":     `data = substr(data, 1, length(data) - 1)`,
	"bad-size":     `original_size = 0`,
	"bad-headers":  `headers = '{'`,
	"bad-subjects": `subjects = '['`,
	"bad-message":  `message = '{"uid":"\'`,
}

func (b *bed) deadLetters(ep *surehook.Endpoint) []surehook.DeadLetter {
	b.t.Helper()
	letters, err := b.store.ListDeadLetters(b.t.Context(), surehook.DeadLetterFilter{Endpoint: ep.Key}, surehook.Page{Limit: 100})
	b.require(err)
	return letters
}

func (b *bed) change(ep *surehook.Endpoint, change engine.Patch) {
	b.t.Helper()
	_, err := b.UpdateWebhook(b.t.Context(), ep.ID, change, engine.Actor{})
	b.require(err)
}

// publishAndDamage publishes a sound event after each damaged one, and returns the sound ones' IDs.
func (b *bed) publishAndDamage() (sound []string) {
	data := []byte(`{"text":"` + strings.Repeat("compressible ", 500) + `"}`)
	var sql strings.Builder
	for id, assignment := range eventDamage {
		sound = append(sound, "after-"+id)
		for _, id := range []string{id, "after-" + id} {
			_, err := b.Publish(b.t.Context(), surehook.Event{ID: id, Type: "a", Owner: "o", Data: data})
			b.require(err)
		}
		fmt.Fprintf(&sql, `UPDATE surehook.events SET %s WHERE id = '%s';`, assignment, id)
	}
	b.restartAfter(sql.String())
	return sound
}

func TestADamagedEventAffectsOnlyItself(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		receivers := map[*surehook.Endpoint]*receivertest.Receiver{}
		for _, kind := range []func(*engine.Webhook){
			func(w *engine.Webhook) { w.Filter = `has(event.data.text)` },
			func(w *engine.Webhook) { w.Ordered = true },
			func(w *engine.Webhook) {
				w.Ordered = true
				w.Batch.MaxEvents = 4
			},
		} {
			r := receivertest.New(t, nil)
			ep, _ := b.hook(r, kind, func(w *engine.Webhook) { w.Limits.Paused = true })
			receivers[ep] = r
		}
		inbox := b.inbox()
		sound := b.publishAndDamage()
		lease := b.store.Lease().Epoch

		page := b.pull(inbox, engine.PullRequest{})
		if len(page.Items) != len(sound) {
			t.Errorf("pulled %d events, want %d", len(page.Items), len(sound))
		}
		b.pull(inbox, engine.PullRequest{Cursor: page.Next})
		for ep := range receivers {
			b.change(ep, engine.Patch{Paused: new(false)})
		}
		b.idle()
		for ep, r := range receivers {
			var sent strings.Builder
			for _, request := range r.Requests() {
				sent.Write(request.Body)
			}
			if n := strings.Count(sent.String(), `"text"`); n != len(sound) || strings.Count(sent.String(), `"type"`) != n {
				t.Errorf("%s got %d events with data, want the %d sound ones and no other", ep.ID, n, len(sound))
			}
			b.requireDamagedLetters(ep)
		}
		b.requireDamagedLetters(inbox)
		if b.store.Lease().Epoch != lease {
			t.Error("the node gave up its lease, want it kept")
		}
		b.requireDamageIsManageable(len(sound))
	})
}

func (b *bed) requireDamagedLetters(ep *surehook.Endpoint) {
	b.t.Helper()
	letters := b.deadLetters(ep)
	if len(letters) != len(eventDamage) || slices.ContainsFunc(letters, func(d surehook.DeadLetter) bool { return d.Code != surehook.EventDamaged }) {
		b.t.Errorf("dead letters %+v, want %d with the code event_damaged", letters, len(eventDamage))
	}
}

func (b *bed) requireDamageIsManageable(sound int) {
	b.t.Helper()
	ctx := b.t.Context()
	listed, err := b.store.ListEvents(ctx, surehook.EventFilter{}, surehook.Page{Limit: 100})
	if want := sound + len(eventDamage); err != nil || len(listed) != want {
		b.t.Errorf("listed %d events, want %d: %v", len(listed), want, err)
	}
	for id := range eventDamage {
		if !strings.Contains(b.logs.String(), "event_id="+id) {
			b.t.Errorf("the log does not name %s", id)
		}
		if _, err := b.store.Event(ctx, nil, id); surehook.CodeOf(err) != surehook.Conflict || !strings.Contains(err.Error(), "damaged") {
			b.t.Errorf("reading %s gave %v, want a conflict that names the damage", id, err)
		}
		if erased, err := b.Erase(ctx, engine.EraseRequest{IDs: []string{id}}, engine.Actor{}); err != nil || erased.Events != 1 {
			b.t.Errorf("erased %d events for %s, want 1: %v", erased.Events, id, err)
		}
	}
}

func TestEventsWithADamagedMessageCanBeDeleted(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		b.publishFor("acme", "a")
		b.restartAfter(`UPDATE surehook.events SET message = '{"uid":"\'`)
		erased, err := b.Erase(t.Context(), engine.EraseRequest{Tenant: "acme", Delete: true}, engine.Actor{})
		if err != nil || erased.Events != 1 {
			t.Errorf("deleted %d events, want 1: %v", erased.Events, err)
		}
	})
}

func TestADamagedEndpointIsHeldUntilItIsRepaired(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		held := receivertest.New(t, nil)
		other := receivertest.New(t, nil)
		damaged, _ := b.hook(held)
		unrouted, _ := b.hook(held)
		b.hook(other)
		b.require(b.store.PutTenant(t.Context(), &surehook.Tenant{ID: "acme"}, nil))
		b.restartAfter(fmt.Sprintf(`UPDATE surehook.endpoints SET headers = '{' WHERE key = %d;
			UPDATE surehook.endpoints SET identities = '[', limits = '' WHERE key = %d;
			UPDATE surehook.tenants SET quota = '{', metadata = '{'`, damaged.Key, unrouted.Key))
		b.change(damaged, engine.Patch{Description: new("this repairs nothing")})
		id := b.publishFor("acme", "a")
		other.Wait(t, 1)
		enginetest.WaitRecorded(t, b.Engine)
		named := engineparts.Of(b.Engine).DamagedEndpoints
		if len(named()) != 2 || len(held.Requests()) != 0 || len(b.deliveries(id)) != 2 {
			t.Fatalf("%d damaged endpoints got %d requests, with deliveries %+v; want 2, none, and no delivery for an unknown subscription",
				len(named()), len(held.Requests()), b.deliveries(id))
		}
		_, err := b.Replay(t.Context(), unrouted.ID, engine.ReplayRequest{Since: b.now().Add(-time.Hour)}, engine.Actor{})
		if surehook.CodeOf(err) != surehook.Conflict || !strings.Contains(err.Error(), "damaged") {
			t.Errorf("a replay returned %v, want a conflict that names the damage", err)
		}
		b.change(damaged, engine.Patch{Headers: &map[string]string{"X-Key": "repaired"}})
		if got := held.Wait(t, 1)[0].Get("X-Key"); got != "repaired" {
			t.Errorf("the header is %q, want the new one", got)
		}
		b.require(b.DeleteWebhook(t.Context(), unrouted.ID, engine.Actor{}))
		if n := len(named()); n != 0 {
			t.Errorf("%d endpoints are still named, want none", n)
		}
	})
}

func TestTheOutboxKeepsDamagedAndConflictingEvents(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		ended := make(chan int, 1)
		b.opt.Ended = func(_ surehook.Code, n int) { ended <- n }
		r := receivertest.New(t, nil)
		ep, _ := b.hook(r, func(w *engine.Webhook) { w.Ordered = true })
		b.publishEvent(surehook.Event{ID: "same", Type: "a"})
		b.idle()
		hash := `x''`
		overriding := ""
		if dsn != "" {
			hash = `''::bytea`
			overriding = `OVERRIDING SYSTEM VALUE`
		}
		b.restartAfter(fmt.Sprintf(`INSERT INTO surehook.outbox (id, tenant, event_id, type, identity, owner, subjects, occurred_at, trace, about, hash, data) %[2]s
			SELECT key + 1, '', 'bad', 'a', '', '', '[', occurred_at, '', '', %[1]s, data FROM surehook.events;
			INSERT INTO surehook.outbox (id, tenant, event_id, type, identity, owner, subjects, occurred_at, trace, about, hash, data) %[2]s
			SELECT key + 2, '', 'same', 'b', '', 'o', '[]', occurred_at, '', '', %[1]s, data FROM surehook.events`,
			hash, overriding))
		b.runJobs("outbox")
		letters := b.deadLetters(ep)
		if len(letters) != 1 || letters[0].Code != surehook.EventIDConflict || <-ended != 1 {
			t.Fatalf("dead letters %+v, want one counted event_id_conflict", letters)
		}
		_, err := b.ReplayDeadLetters(t.Context(), letters, nil, engine.Actor{})
		b.require(err)
		if got := r.Wait(t, 2)[1]; !strings.HasPrefix(got.ID(), "same_conflict_") || !strings.Contains(string(got.Body), `"b"`) {
			t.Errorf("replayed %s as %s, want the kept event", got.Body, got.ID())
		}
		if n, _, err := b.store.UnroutedErasures(t.Context(), storage.Erasure{}, []string{"bad"}, 0); err != nil || n != 1 {
			t.Errorf("%d damaged events are in the outbox, want 1: %v", n, err)
		}
	})
}

func TestFailingAppendsAreReportedWhileOthersSucceed(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		b.alter(`CREATE TRIGGER broken BEFORE INSERT ON events WHEN new.type = 'bad' BEGIN SELECT raise(ABORT, 'broken_rule'); END`,
			`CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE 'broken_rule'; END$$;
			CREATE TRIGGER broken BEFORE INSERT ON surehook.events FOR EACH ROW WHEN (new.type = 'bad') EXECUTE FUNCTION fail()`)
		for range 2 {
			if _, err := b.Publish(t.Context(), surehook.Event{Tenant: "acme", Type: "bad", Data: []byte(`1`)}); err == nil {
				t.Fatal("the event was stored, want a failure")
			}
			b.publishFor("other", "a")
		}
		if err := b.StoreFailure(); err == nil || !strings.Contains(err.(*surehook.Error).Message, "broken_rule") { //nolint:errorlint // the outermost message is shown
			t.Errorf("the failure is %v, want the database's reason", err)
		}
		if !storage.IsPartial(b.StoreFailure()) {
			t.Error("the failure counts for all tenants, want it to be partial")
		}
		b.publishFor("acme", "a")
		if err := b.StoreFailure(); err != nil {
			t.Errorf("the failure is %v after a success, want none", err)
		}
	})
}
