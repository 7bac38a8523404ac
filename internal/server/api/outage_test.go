package api_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func respond(status int) receivertest.Script {
	return func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: status} }
}

// ends publishes an event and waits for the status of its only delivery.
func (s *site) ends(status, fields string) string {
	s.t.Helper()
	id := s.publish(`{"type":"a","data":1` + fields + `}`)
	s.status(id, status)
	return id
}

func (s *site) waitDisabled(hook string) {
	s.t.Helper()
	s.until("disabled", func() bool {
		ep, err := s.store.Endpoint(s.t.Context(), strings.TrimPrefix(hook, "/v1/webhooks/"))
		return err == nil && !s.e.Endpoint(ep.Key).Enabled
	})
}

type skippedReport struct {
	Events, Failed int
	Replay         string
}

// recoverOutage enables an endpoint, checks the report, and runs the replay that it offers.
func (s *site) recoverOutage(hook string, events, failed int) {
	s.t.Helper()
	var out struct{ Skipped skippedReport }
	s.admin("PATCH", hook, `{"enabled":true}`).into(&out)
	if out.Skipped.Events != events || out.Skipped.Failed != failed {
		s.t.Fatalf("want %d skipped and %d failed: %+v", events, failed, out.Skipped)
	}
	s.runOfferedReplay(out.Skipped)
}

// runOfferedReplay expects a report's replay to queue exactly the events that the report counts.
func (s *site) runOfferedReplay(report skippedReport) {
	s.t.Helper()
	request := strings.SplitN(report.Replay, " ", 3)
	var started struct{ Replay struct{ ID string } }
	s.admin(request[0], request[1], request[2]).into(&started)
	job := "/v1/replays/" + started.Replay.ID
	s.until("the replay is done", func() bool { return s.admin("GET", job, "").field("state") == "done" })
	want := report.Events + report.Failed
	if queued := s.admin("GET", job, "").field("queued"); queued != float64(want) {
		s.t.Errorf("the replay queued %v, want %d", queued, want)
	}
}

func occurred(ago time.Duration) string {
	return `,"occurred_at":"` + time.Now().Add(-ago).Format(time.RFC3339) + `"`
}

const fortyDays = 40 * 24 * time.Hour

func TestTheOfferedReplayCoversTheFailuresBeforeDisabling(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, respond(400))
		hook := "/v1/webhooks/" + s.hook(`{"url":"`+r.URL+`","limits":{"attempts":1}}`)
		before := s.ends("dead", "")
		r.Use(nil)
		s.ends("succeeded", "")
		r.Use(respond(400))
		lost := []string{s.ends("dead", ""), s.ends("dead", ""), s.ends("dead", "")}
		r.Use(respond(410))
		lost = append(lost, s.ends("dead", ""))
		s.waitDisabled(hook)
		lost = append(lost, s.publish(`{"type":"a","data":1}`))
		r.Use(nil)
		s.admin("POST", hook+"/test", "") // is not a successful delivery
		s.recoverOutage(hook, 1, 4)
		for _, id := range lost {
			s.status(id, "succeeded")
		}
		s.status(before, "dead")
	})
}

func TestTheOfferedReplayCoversPendingDeliveries(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, nil)
		hook := "/v1/webhooks/" + s.hook(`{"url":"`+r.URL+`"}`)
		s.admin("PATCH", hook, `{"paused":true}`)
		held := s.ends("pending", "")
		s.admin("PATCH", hook, `{"paused":false,"enabled":false}`)
		s.status(held, "dead")
		s.recoverOutage(hook, 0, 1)
		s.status(held, "succeeded")
	})
}

func TestAFailedReplayLeavesTheSkippedCountsUnchanged(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, respond(400))
		hook := "/v1/webhooks/" + s.hook(`{"url":"`+r.URL+`","limits":{"attempts":1}}`)
		s.ends("dead", "") // before the outage
		r.Use(nil)
		s.ends("succeeded", "")
		r.Use(respond(400))
		undelivered := []string{s.ends("dead", ""), s.ends("dead", "")}
		s.admin("PATCH", hook, `{"enabled":false}`)
		undelivered = append(undelivered, s.publish(`{"type":"a","data":1}`))
		s.recoverOutage(hook, 1, 2)
		for _, id := range undelivered {
			s.status(id, "dead")
		}

		var report skippedReport
		s.admin("GET", hook+"/skipped", "").into(&report)
		if report.Events != 1 || report.Failed != 2 {
			t.Fatalf("after a failed replay, want 1 skipped and 2 failed: %+v", report)
		}
		r.Use(nil)
		s.runOfferedReplay(report)
		for _, id := range undelivered {
			s.status(id, "succeeded")
		}
		r.Use(respond(400))
		s.ends("dead", "") // after the outage
		var left skippedReport
		s.admin("GET", hook+"/skipped", "").into(&left)
		if left != (skippedReport{}) {
			t.Errorf("after a successful replay, want nothing left: %+v", left)
		}
	})
}

func TestADeliveryThatOutlastsAnOutageAndThenFailsIsCounted(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, respond(400))
		hook := "/v1/webhooks/" + s.hook(`{"url":"`+r.URL+`","limits":{"attempts":1}}`)
		s.admin("PATCH", hook, `{"paused":true}`)
		held := s.ends("pending", "")
		s.admin("PATCH", hook, `{"enabled":false}`)
		s.admin("PATCH", hook, `{"enabled":true}`)
		s.admin("PATCH", hook, `{"paused":false}`)
		s.status(held, "dead")
		var report skippedReport
		s.admin("GET", hook+"/skipped", "").into(&report)
		if report.Events != 0 || report.Failed != 1 {
			t.Errorf("want 0 skipped and 1 failed: %+v", report)
		}
	})
}

func TestAnOutageLastsUntilADeliverySucceeds(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, nil)
		hook := "/v1/webhooks/" + s.hook(`{"url":"`+r.URL+`"}`)
		s.admin("PATCH", hook, `{"enabled":false}`)
		s.publish(`{"type":"a","data":"from an earlier outage"}`)
		s.admin("PATCH", hook, `{"enabled":true}`)
		s.ends("succeeded", "")
		s.ends("succeeded", "")
		r.Use(respond(410))
		for _, skipped := range []int{20, 1} {
			s.admin("PATCH", hook, `{"enabled":true}`)
			s.ends("dead", "")
			s.waitDisabled(hook)
			for range skipped {
				s.publish(`{"type":"a","data":1}`)
			}
		}
		r.Use(nil)
		s.recoverOutage(hook, 21, 2)
	})
}

func TestTheWindowOfABackfilledEventStartsAtAcceptance(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		s.publish(`{"type":"a","data":"older than the endpoint"}`)
		r := receivertest.New(t, respond(400))
		id := s.hook(`{"url":"` + r.URL + `","limits":{"attempts":1}}`)
		hook := "/v1/webhooks/" + id
		failed := s.ends("dead", occurred(fortyDays))
		r.Use(nil)
		recent := `{"status":"dead","since":"` + time.Now().Add(-time.Hour).Format(time.RFC3339) + `"}`
		if a := s.admin("POST", hook+"/replay", recent); a.field("queued") != 0.0 {
			t.Errorf("since must select by occurred_at: %s", a.Raw)
		}
		if got := s.bulkReplay(`"webhook_id":"` + id + `"`); got.Queued != 1 {
			t.Fatalf("%+v", got)
		}
		s.status(failed, "succeeded")

		s.admin("PATCH", hook, `{"url":"`+r.URL+`/new"}`)
		held := s.ends("pending", occurred(fortyDays))
		s.admin("POST", hook+"/test", "")
		s.status(held, "succeeded")

		s.admin("PATCH", hook, `{"enabled":false}`)
		skipped := s.publish(`{"type":"a","data":1` + occurred(fortyDays) + `}`)
		s.recoverOutage(hook, 1, 0)
		s.status(skipped, "succeeded")
	})
}

func TestThePylotaWindowStartsAtOccurrence(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, respond(400))
		id := s.hook(`{"url":"` + r.URL + `","profile":"pylota","limits":{"attempts":1}}`)
		s.ends("dead", occurred(fortyDays))
		if got := s.bulkReplay(`"webhook_id":"` + id + `"`); len(got.Skipped) != 1 || got.Skipped[0].Reason != "event_expired" {
			t.Errorf("%+v", got)
		}
		s.admin("PATCH", "/v1/webhooks/"+id, `{"enabled":false}`)
		s.publish(`{"type":"a","data":1` + occurred(fortyDays) + `}`)
		if a := s.admin("PATCH", "/v1/webhooks/"+id, `{"enabled":true}`); a.field("skipped") != nil {
			t.Errorf("%s", a.Raw)
		}
	})
}

// bulkReplay follows the cursor to the end.
func (s *site) bulkReplay(filter string) (total history.BulkReplayResult) {
	s.t.Helper()
	for cursor := ""; ; {
		a := s.admin("POST", "/v1/dead-letters/bulk-replay", `{`+filter+cursor+`}`)
		if a.Status != 202 {
			s.t.Fatalf("%d %s", a.Status, a.Raw)
		}
		var step history.BulkReplayResult
		a.into(&step)
		total.Queued += step.Queued
		total.Skipped = append(total.Skipped, step.Skipped...)
		if step.Next == "" {
			return total
		}
		cursor = fmt.Sprintf(`,"cursor":%q`, step.Next)
	}
}

// bury turns the deliveries that publish causes into dead letters, and leaves the endpoints disabled.
func (s *site) bury(letters int, publish func(), hooks ...string) {
	s.t.Helper()
	for _, id := range hooks {
		s.admin("PATCH", "/v1/webhooks/"+id, `{"paused":true}`)
	}
	publish()
	for _, id := range hooks {
		s.admin("PATCH", "/v1/webhooks/"+id, `{"paused":false,"enabled":false}`)
	}
	s.until("all are dead", func() bool { return s.admin("GET", "/v1/overview", "").field("dead_letters") == float64(letters) })
}

func TestABulkReplayQueuesWhatItCanAndReportsTheRest(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, nil)
		hook := s.hook(`{"url":"` + r.URL + `","tenant_id":"acme"}`)
		off := s.hook(`{"url":"` + r.URL + `","tenant_id":"acme","event_types":["kept"]}`)
		foreign := s.hook(`{"url":"` + r.URL + `","tenant_id":"other"}`)
		s.bury(7, func() {
			for _, name := range []string{"kept", "erased", "unsubscribed", "filtered", "restricted"} {
				s.publish(fmt.Sprintf(`{"id":%q,"type":%[1]q,"tenant_id":"acme","data":1}`, name))
			}
			s.publish(`{"id":"kept","type":"kept","tenant_id":"other","data":1}`)
		}, hook, off, foreign)
		if a := s.admin("GET", "/v1/dead-letters?webhook_id="+foreign, ""); !strings.Contains(string(a.Raw), `"tenant_id":"other"`) {
			t.Errorf("%s", a.Raw)
		}
		s.admin("POST", "/v1/erasures", `{"ids":["erased"],"tenant_id":"acme"}`)
		s.admin("PUT", "/v1/event-types/restricted", `{"requires":"mail:read"}`)
		s.admin("PATCH", "/v1/webhooks/"+foreign, `{"enabled":true}`)
		s.admin("PATCH", "/v1/webhooks/"+hook, `{"enabled":true,"event_types":["kept","erased","filtered","restricted"],"filter":"event.type != 'filtered'"}`)
		key := s.key("acme", "read", "webhooks:manage")

		var got history.BulkReplayResult
		s.do(key, "POST", "/v1/dead-letters/bulk-replay", `{}`).into(&got)
		var skipped []string
		for _, x := range got.Skipped {
			skipped = append(skipped, fmt.Sprint(x.Count, " ", x.Reason, " ", x.WebhookID))
		}
		slices.Sort(skipped)
		want := []string{"1 endpoint_disabled " + off, "1 event_erased " + hook, "1 filtered " + hook, "1 forbidden " + hook, "1 not_subscribed " + hook}
		if got.Queued != 1 || !slices.Equal(skipped, want) {
			t.Errorf("queued %d, skipped %q", got.Queued, skipped)
		}
		for body, field := range map[string]string{`{"cursor":"x"}`: "cursor", `{"ids":[]}`: "ids", `{"webhook_id":""}`: "webhook_id", `{"ids":["ded_1"],"tenant_id":"acme"}`: "ids"} {
			s.admin("POST", "/v1/dead-letters/bulk-replay", body).refused(400, surehook.InvalidRequest, field)
		}
		if got := s.bulkReplay(`"tenant_id":"other"`); got.Queued != 1 || len(got.Skipped) != 0 {
			t.Errorf("%+v", got)
		}
	})
}

func TestABulkReplayKeepsAnOwnersOrder(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		const owners, events = 20, 600 // more than one step
		r := receivertest.New(t, nil)
		hook := s.hook(`{"url":"` + r.URL + `","ordering":"sequence"}`)
		s.bury(events, func() {
			for first := 0; first < events; first += 100 {
				var batch []string
				for n := first; n < first+100; n++ {
					batch = append(batch, fmt.Sprintf(`{"type":"a","owner":"o%d","data":%d}`, n%owners, n))
				}
				s.admin("POST", "/v1/events/batch", `{"events":[`+strings.Join(batch, ",")+`]}`)
			}
		}, hook)
		s.admin("PATCH", "/v1/webhooks/"+hook, `{"enabled":true}`)
		if got := s.bulkReplay(`"webhook_id":"` + hook + `"`); got.Queued != events {
			t.Fatalf("%+v", got)
		}
		var seen [owners]int
		for _, request := range r.Wait(t, events) {
			var body struct{ Data int }
			if err := json.Unmarshal(request.Body, &body); err != nil {
				t.Fatal(err)
			}
			if body.Data/owners != seen[body.Data%owners] {
				t.Fatalf("event %d arrived out of order", body.Data)
			}
			seen[body.Data%owners]++
		}
	})
}

func TestTheOfferedReplayLeavesOutEventsOfAWidenedSubscription(t *testing.T) {
	s := open(t)
	hook := "/v1/webhooks/" + s.hook(`{"url":"`+receivertest.New(t, nil).URL+`","event_types":["a"],"enabled":false}`)
	s.publish(`{"type":"a","data":1}`)
	s.publish(`{"type":"b","data":1}`)
	s.admin("PATCH", hook, `{"event_types":["a","b"]}`)
	s.recoverOutage(hook, 1, 0)
}

func TestAReplayOfFailedDeliveriesNamesOneAtADisabledEndpoint(t *testing.T) {
	s := open(t)
	hook := "/v1/webhooks/" + s.hook(`{"url":"`+receivertest.New(t, respond(400)).URL+`","limits":{"attempts":1}}`)
	s.ends("dead", "")
	s.admin("PATCH", hook, `{"enabled":false}`)
	var letters struct{ Items []struct{ ID string } }
	s.admin("GET", "/v1/dead-letters", "").into(&letters)
	a := s.admin("POST", "/v1/dead-letters/replay", `{"ids":["`+letters.Items[0].ID+`"]}`)
	if a.Status != 409 || !strings.Contains(string(a.Raw), `"ids[0]"`) {
		t.Errorf("%d %s", a.Status, a.Raw)
	}
}
