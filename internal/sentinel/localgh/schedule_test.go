package localgh

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
)

// pollTable follows the store's rules for claims, on a bubble's clock.
type pollTable struct {
	storage.Polls
	mu    sync.Mutex
	polls []storage.Poll
	saves []int // the number of results that each poll has stored
}

func (m *pollTable) ClaimPolls(_ context.Context, _ string, _ []string, hold time.Duration, limit int) ([]*storage.Poll, time.Duration, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var claimed []*storage.Poll
	next := hold
	for i := range m.polls {
		poll := &m.polls[i]
		if len(claimed) < limit && time.Until(poll.Due) <= 0 {
			poll.Due = time.Now().Add(hold)
			claimed = append(claimed, new(*poll))
		}
		next = min(next, max(time.Until(poll.Due), 0))
	}
	return claimed, next, nil
}

// SavePoll keeps no failures, so that every poll reports and none backs off.
func (m *pollTable) SavePoll(_ context.Context, p *storage.Poll, wait time.Duration) (bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, poll := range m.polls {
		if poll.Subject == p.Subject && poll.Due.Equal(p.Due) {
			m.polls[i].Due = time.Now().Add(wait)
			if wait > 0 { // 0 only releases a claim
				m.saves[i]++
			}
			return true, nil
		}
	}
	return false, nil
}

// pollFor runs a provider in a bubble, and returns how often each poll was saved. The polls
// fail without running gh, and then spend the given times on their reports.
func pollFor(t *testing.T, total time.Duration, lengths ...time.Duration) []int {
	t.Helper()
	table := &pollTable{saves: make([]int, len(lengths))}
	lengthOf := make(map[string]time.Duration)
	for i, length := range lengths {
		name := fmt.Sprint(i)
		lengthOf[name] = length
		table.polls = append(table.polls, storage.Poll{Subject: name, Sentinels: []string{name}})
	}
	testkit.Bubble(t, func(t *testing.T) {
		p := New(Options{Polls: table, Report: func(ctx context.Context, name string, _ bool, _ string) error {
			select {
			case <-ctx.Done():
			case <-time.After(lengthOf[name]):
			}
			return nil
		}})
		p.Start()
		<-time.After(total)
		if err := p.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	})
	return table.saves
}

func TestASlowPollDoesNotDelayOthers(t *testing.T) {
	saves := pollFor(t, 330*time.Second, time.Hour, time.Second, time.Second, time.Second, time.Second)
	if got, want := fmt.Sprint(saves), "[1 6 6 6 6]"; got != want {
		t.Errorf("the subjects were polled %s times, want %s", got, want)
	}
}

func TestPollsWaitForAFreeSlot(t *testing.T) {
	saves := pollFor(t, time.Minute, time.Hour, time.Hour, time.Hour, time.Hour, time.Hour)
	if got, want := fmt.Sprint(saves), "[1 1 1 1 0]"; got != want {
		t.Errorf("the subjects were polled %s times, want %s", got, want)
	}
}

func TestAPollThatOutlastsItsClaim(t *testing.T) {
	for stored, wantSaved := range map[string]bool{"unchanged": true, "advanced by another node": false} {
		testkit.Bubble(t, func(t *testing.T) {
			running := storage.Poll{Subject: subject, State: []byte(stored), Due: time.Now()}
			table := &pollTable{polls: []storage.Poll{running}, saves: []int{0}}
			p := New(Options{Polls: table})
			p.begin(subject)
			p.startDue(t.Context(), make(chan struct{}, 1))
			if saved, err := p.save(t.Context(), &running, []byte("unchanged"), time.Minute); saved != wantSaved {
				t.Errorf("%s: saved is %v (%v), want %v", stored, saved, err, wantSaved)
			}
			p.end(t.Context(), subject)
			if wait := time.Until(table.polls[0].Due); wait > time.Minute {
				t.Errorf("%s: the next poll is in %s, want at most a minute", stored, wait)
			}
		})
	}
}
