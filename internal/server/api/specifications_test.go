package api_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestOnlyPylotaAcceptsAReplayWithUnknownIDsOrADisabledEndpoint(t *testing.T) {
	s := open(t)
	r := receivertest.New(t, nil)
	s.publish(`{"id":"known","type":"a","data":1}`)
	standard := "/v1/webhooks/" + s.hook(fmt.Sprintf(`{"url":%q}`, r.URL))
	pylota := "/v1/webhooks/" + s.hook(fmt.Sprintf(`{"url":%q,"profile":"pylota"}`, r.URL))

	s.admin("POST", standard+"/replay", `{"ids":["known","unknown"]}`).refused(400, surehook.InvalidRequest, "ids[1]")
	a := s.admin("POST", pylota+"/replay", `{"ids":["known","unknown"]}`)
	want := `{"queued":1,"skipped":[{"id":"unknown","reason":"event_unavailable"}]}`
	if a.Status != http.StatusAccepted || strings.TrimSpace(string(a.Raw)) != want {
		t.Errorf("%d %s, want %s", a.Status, a.Raw, want)
	}
	s.status("known", "succeeded")

	for hook, status := range map[string]int{standard: http.StatusConflict, pylota: http.StatusAccepted} {
		s.admin("PATCH", hook, `{"enabled":false}`)
		a := s.admin("POST", hook+"/replay", `{"ids":["known"]}`)
		if a.Status != status || !strings.Contains(string(a.Raw), "the endpoint is disabled") {
			t.Errorf("disabled: %d %s, want %d", a.Status, a.Raw, status)
		}
	}
}

func TestPylotaAuditsAReplayThatQueuesNothing(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		hook := "/v1/webhooks/" + s.hook(fmt.Sprintf(`{"url":%q,"profile":"pylota"}`, receivertest.New(t, nil).URL))
		if a := s.admin("POST", hook+"/replay", `{"ids":["unknown"]}`); a.Status != http.StatusAccepted || a.field("queued") != 0.0 {
			t.Errorf("%d %s", a.Status, a.Raw)
		}
		if a := s.admin("GET", hook+"/history", ""); !strings.Contains(string(a.Raw), `"webhook.replay"`) {
			t.Errorf("history: %s", a.Raw)
		}
	})
}

func TestASentinelShowsADeliveredEventForADayAndADeadOneForLonger(t *testing.T) {
	for _, c := range []struct {
		age    time.Duration
		answer int
		status string
		shown  bool
	}{
		{age: 23 * time.Hour, answer: 200, status: "succeeded", shown: true},
		{age: 25 * time.Hour, answer: 200, status: "succeeded", shown: false},
		{age: 25 * time.Hour, answer: 410, status: "dead", shown: true},
	} {
		behind := func(o *engine.Options) { o.Now = func() time.Time { return time.Now().Add(-c.age) } }
		t.Run(fmt.Sprint(c.status, " ", c.age), func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				s := newSite(t, dsn, behind)
				id := s.sentinel(webhookSpec(receivertest.New(t, callback(c.answer)).URL, ``))
				s.status(s.pr("e1", "github.pull_request.closed", ``), c.status)
				if a := s.admin("GET", "/sentinels/"+id, ""); (a.field("deliveryStatus") != nil) != c.shown {
					t.Errorf("%s", a.Raw)
				}
			})
		})
	}
}
