package localgh

import (
	"strings"
	"testing"
	"time"
)

func TestSecondaryRateLimitPausesRequestsAndDelaysTheClosing(t *testing.T) {
	w := newWorld(t)
	s := newSite(t, w)
	h := s.watch("sen_1")
	now := time.Now()
	s.gh.now = func() time.Time { return now }
	w.do(func() { w.comment(1, "last") })
	w.do(w.merge)
	w.on("comments", new(w.answer(403, "Forbidden", `{"message":"You have exceeded a secondary rate limit."}`, "", "gh: HTTP 403", "X-RateLimit-Remaining: 4000")))
	before := len(w.args)
	if n, err := s.Poll(t.Context(), h); n != 0 || err == nil || !strings.Contains(err.Error(), "rate limit") || len(w.args) != before+3 {
		t.Fatalf("%d events after %d requests: %v", n, len(w.args)-before, err)
	}
	w.on("", nil)
	now = now.Add(time.Minute)
	s.poll(h)
	s.want("comment by octocat: last", "merged by octocat")
}

func TestManagedUsersRepositoriesCanBeWatched(t *testing.T) {
	if got, err := parseTarget("github:mona_acme/notes#7"); err != nil || got.owner != "mona_acme" {
		t.Errorf("%+v, %v", got, err)
	}
}
