package outbox_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const day = 24 * time.Hour

// ago returns a past time with an event's precision.
func ago(age time.Duration) time.Time { return time.Now().Add(-age).UTC().Truncate(time.Millisecond) }

// insertAt inserts a row as the column's default would have written it at a time.
func (db *table) insertAt(at time.Time, event string) {
	db.t.Helper()
	created := at.UTC().Format("2006-01-02 15:04:05.000")
	if db.Kind == postgres {
		created += "+00"
	}
	db.Exec("INSERT INTO surehook_outbox (event, created_at) VALUES (?, '"+created+"')", event)
}

func eventWithID(id string) string {
	return fmt.Sprintf(`{"id":%q,"type":"timed","tenant_id":"acme","data":{}}`, id)
}

// expectOccurred checks an event's occurred_at. The zero time stands for the time of reading.
func (s *server) expectOccurred(id string, want time.Time) {
	s.t.Helper()
	stored := s.get("/v1/events/" + id)
	got := stored.Get("occurred_at").Time()
	if want.IsZero() {
		if got.Sub(stored.Get("created_at").Time()).Abs() > time.Hour {
			s.t.Errorf("the event is %s, want it to occur when it was stored", stored.Raw)
		}
	} else if !got.Equal(want) {
		s.t.Errorf("%s occurred at %v, want %v", id, got, want)
	}
}

// knownTime returns the zero time on MySQL, whose created_at has the writer's time zone.
func (db *table) knownTime(at time.Time) time.Time {
	if db.Kind == mysql {
		return time.Time{}
	}
	return at
}

func TestEventHasTheTimeOfItsTransaction(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		written := ago(11 * time.Hour)
		explicit := ago(2 * day)
		db.insertAt(written, eventWithID("behind"))
		db.insertAt(ago(-11*time.Hour), eventWithID("ahead"))
		db.insertAt(ago(200*365*day), eventWithID("ancient"))
		db.insertAt(written, fmt.Sprintf(`{"id":"explicit","type":"timed","occurred_at":%q,"data":{}}`, explicit.Format(time.RFC3339Nano)))
		s := newServer(t, db.URL).start()
		db.awaitEmpty()
		s.expectOccurred("behind", db.knownTime(written))
		s.expectOccurred("ahead", time.Time{})
		s.expectOccurred("ancient", time.Time{})
		s.expectOccurred("explicit", explicit)
	})
}

func TestColumnDefaultGivesTheEventItsTime(t *testing.T) {
	onKinds(t, []string{postgres, sqlite}, func(t *testing.T, db *table) {
		before := ago(time.Millisecond)
		db.Insert(eventWithID("default"))
		after := time.Now()
		s := newServer(t, db.URL).start()
		db.awaitEmpty()
		if got := s.get("/v1/events/default").Get("occurred_at").Time(); got.Before(before) || got.After(after) {
			t.Errorf("the event occurred at %v, want a time during its insert, from %v to %v", got, before, after)
		}
	})
}

func TestTimestampWithoutAZoneIsNotTheEventsTime(t *testing.T) {
	onKinds(t, []string{postgres}, func(t *testing.T, db *table) {
		db.Exec("ALTER TABLE surehook_outbox ALTER created_at TYPE timestamp(3)")
		db.insertAt(ago(11*time.Hour), eventWithID("local"))
		s := newServer(t, db.URL).start()
		db.awaitEmpty()
		s.expectOccurred("local", time.Time{})
	})
}

func TestTimeThatTheDatabasesZoneMayHaveShiftedIsNotTheEventsTime(t *testing.T) {
	onKinds(t, []string{postgres}, func(t *testing.T, db *table) {
		db.Exec("ALTER DATABASE " + db.Name + " SET TimeZone = 'Asia/Tokyo'")
		precise := ago(11 * time.Hour).Truncate(time.Second)
		db.insertAt(precise, eventWithID("orm"))
		db.insertAt(precise, eventWithID("default"))
		db.Exec(`UPDATE surehook_outbox SET created_at = created_at + interval '1 microsecond' WHERE event LIKE '%default%'`)
		s := newServer(t, db.URL).start()
		db.awaitEmpty()
		s.expectOccurred("orm", time.Time{})
		s.expectOccurred("default", precise)
	})
}

func TestRepairedRowKeepsItsTimeThroughATransform(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		written := ago(3 * day)
		s := newServer(t, db.URL)
		s.fields = `transform: '{"id": body.n, "type": "mapped", "data": body}'`
		s.start()
		s.call(http.MethodPut, "/v1/event-types/mapped", `{"validate":true,"schema":{"type":"object","required":["order"]}}`)
		db.Insert(`{"n":1,"order":1}`)
		db.awaitEmpty()
		db.insertAt(written, `{"n":2}`)
		db.awaitRows(0, 1)

		db.Exec(`UPDATE surehook_outbox SET event = '{"n":2,"order":2}'`)
		id := db.texts("SELECT id FROM surehook_outbox")[0]
		preview := s.call(http.MethodPost, "/v1/sources/preview", fmt.Sprintf(`{"source":"shop","refusal_id":%q}`, id))
		if preview.Get("result").Str != "accepted" || !preview.Get("event.occurred_at").Time().Equal(db.knownTime(written)) {
			t.Errorf("the preview is %s, want an event with the time %v", preview.Raw, db.knownTime(written))
		}
		s.call(http.MethodPost, "/v1/sources/shop/reprocess", `{}`)
		db.awaitEmpty()
		s.expectOccurred("2", db.knownTime(written))
	})
}

// startOnStore starts a server on the store at dsn, which reads a table in SQLite.
func startOnStore(t *testing.T, dsn string) (*table, *server) {
	t.Helper()
	db := newTable(t, outboxtest.New(t, sqlite))
	return db, newNode(t, db.URL, dsn).start()
}

func TestRowOlderThanRetentionIsDeliveredAndKept(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		db, s := startOnStore(t, dsn)
		written := ago(45 * day)
		receiver := receivertest.New(t, nil)
		s.call(http.MethodPut, "/v1/tenants/acme", `{"name":"Acme","status":"suspended"}`)
		endpoint := s.call(http.MethodPost, "/v1/webhooks", fmt.Sprintf(`{"tenant_id":"acme","url":%q}`, receiver.URL)).Get("id").Str
		db.insertAt(written, eventWithID("old"))
		db.awaitEmpty()
		for _, job := range []string{"clock", "clock checkpoint", "retention", "tenant retention", "held deliveries"} {
			enginetest.RunJob(t, s.app.Engine, job)
		}
		s.call(http.MethodPut, "/v1/tenants/acme", `{"name":"Acme","status":"active"}`)
		if got := gjson.GetBytes(receiver.Wait(t, 1)[0].Body, "timestamp").Time(); !got.Equal(written) {
			t.Errorf("the receiver got the timestamp %v, want the row's %v", got, written)
		}
		enginetest.WaitRecorded(t, s.app.Engine)
		enginetest.RunJob(t, s.app.Engine, "retention")
		s.expectEvents("timed")
		if got := s.get("/api/v1/app/acme/msg").Get("data.#.id").Raw; got != `["old"]` {
			t.Errorf("the Svix API lists the messages %s, want the old row's", got)
		}
		s.call(http.MethodPost, "/v1/webhooks/"+endpoint+"/replay", `{"ids":["old"]}`)
		receiver.Wait(t, 2)
	})
}

func TestRepeatedIDIsADuplicateWhateverItsTime(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		db, s := startOnStore(t, dsn)
		first := ago(45 * day)
		s.call(http.MethodPost, "/v1/events", eventWithID("from-api"))
		db.insertAt(first, eventWithID("from-row"))
		db.insertAt(ago(day), eventWithID("from-row"))
		db.insertAt(first, eventWithID("from-api"))
		db.awaitEmpty()
		db.Insert(eventWithID("from-row"))
		db.awaitEmpty()
		if got := s.call(http.MethodPost, "/v1/events", eventWithID("from-row")); !got.Get("duplicate").Bool() {
			t.Errorf("the receipt for the row's event is %s, want a duplicate", got.Raw)
		}
		s.expectEvents("timed", "timed")
		s.expectOccurred("from-row", first)
		s.expectOccurred("from-api", time.Time{})
	})
}
