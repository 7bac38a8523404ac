package localgh

import (
	"strings"
	"testing"
	"time"
)

func TestFailingListDoesNotSlowThePoll(t *testing.T) {
	for status, broken := range map[int]string{403: "false", 502: "true"} {
		w := newWorld(t)
		s := newSite(t, w)
		h := s.watch("sen_1")
		w.on("check-suites", w.status(status))
		for range failOften {
			_, _ = s.Poll(t.Context(), h) // the report has the error
		}
		if _, next, err := s.store.ClaimPolls(t.Context(), Slug, nil, hold, 1); err != nil || next > s.opt.Every {
			t.Errorf("after %d, the next poll is in %v: %v", status, next, err)
		}
		if got := s.told[len(s.told)-1]; !strings.HasPrefix(got, "sen_1 "+broken+" cannot read check suites: ") {
			t.Error(got)
		}
	}
}

func TestClosingDoesNotWaitForeverForAFailingList(t *testing.T) {
	w := newWorld(t)
	s := newSite(t, w)
	h := s.watch("sen_1")
	w.do(w.merge)
	w.on("/reviews", w.status(500))
	w.do(func() { w.now = w.now.Add(maxClosingDelay + time.Minute) })
	if n, err := s.Poll(t.Context(), h); n != 1 || err == nil {
		t.Error(n, err)
	}
	s.want("merged by octocat")
}

func TestBrieflyHiddenRepositoryKeepsItsPosition(t *testing.T) {
	w := newWorld(t)
	s := newSite(t, w)
	h := s.watch("sen_1")
	w.do(w.merge)
	hidden := 2 // the requests by name and by ID
	w.do(func() {
		w.fault = func(string) *played {
			if hidden == 0 {
				return nil
			}
			hidden--
			return w.status(404)
		}
	})
	_, _ = s.Poll(t.Context(), h) // it reports that the repository is not found
	if _, err := s.Poll(t.Context(), h); err != nil {
		t.Fatal(err)
	}
	s.want("repository deleted, or no longer accessible", "merged by octocat")
}
