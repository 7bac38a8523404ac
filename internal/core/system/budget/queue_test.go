package budget

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

func tenant(name string) Account { return Account{Tenant: name} }

func mustAcquire(t *testing.T, q *Queue, name string, bytes int64) *Turn {
	t.Helper()
	turn, err := q.Acquire(t.Context(), tenant(name), bytes, time.Minute)
	if err != nil {
		t.Fatalf("%s got no turn: %v", name, err)
	}
	return turn
}

// usage counts what callers hold, independently of the queue.
type usage struct {
	t      *testing.T
	limits Limits

	mu    sync.Mutex
	turns map[Account]int // the zero Account has the total
	bytes map[Account]int64
}

func (u *usage) add(account Account, turns int, bytes int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, a := range []Account{account, {}} {
		u.turns[a] += turns
		u.bytes[a] += bytes
	}
	if u.turns[account] > u.limits.AccountTurns || u.turns[Account{}] > u.limits.Turns {
		u.t.Errorf("turns %v exceed %+v", u.turns, u.limits)
	}
	if u.bytes[account] > u.limits.AccountBytes || u.bytes[Account{}] > u.limits.Bytes {
		u.t.Errorf("bytes %v exceed %+v", u.bytes, u.limits)
	}
}

// call acquires a turn, works and sends a response, unless it gives up or times out first.
func (u *usage) call(q *Queue, random *rand.Rand) {
	duration := func() time.Duration { return time.Duration(1+random.IntN(500)) * time.Millisecond }
	account := tenant(strconv.Itoa(random.IntN(1 + random.IntN(6))))
	bytes := 1 + random.Int64N(u.limits.AccountBytes)
	<-time.After(4 * duration())
	ctx, cancel := context.WithTimeout(u.t.Context(), 4*duration())
	defer cancel()
	turn, err := q.Acquire(ctx, account, bytes, 4*duration())
	if err != nil {
		return
	}
	u.add(account, 1, bytes)
	<-time.After(duration())
	response := random.Int64N(bytes)
	u.add(account, -1, response-bytes)
	turn.send(response, func() {})
	<-time.After(duration())
	u.add(account, 0, -response)
	turn.Release()
}

func TestRandomCallersStayWithinLimitsAndLeaveNothing(t *testing.T) {
	for seed := range uint64(testkit.Size(50, 2000)) {
		testkit.Bubble(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			limits := Limits{Turns: 1 + random.IntN(8), AccountTurns: 1 + random.IntN(4), Bytes: 100 + random.Int64N(400), AccountBytes: 100}
			q := NewQueue(limits)
			u := &usage{t: t, limits: limits, turns: map[Account]int{}, bytes: map[Account]int64{}}
			var callers sync.WaitGroup
			for i := range uint64(100) {
				callers.Go(func() { u.call(q, rand.New(rand.NewPCG(seed, i+1))) })
			}
			callers.Wait()
			if left := len(q.schedule.accounts) + len(q.schedule.rotation) + len(q.sending); left > 0 || q.Stats() != (Stats{}) {
				t.Errorf("seed %d left %+v and %d entries", seed, q.Stats(), left)
			}
		})
	}
}

func TestAccountsAreServedInRotation(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		q := NewQueue(Limits{Turns: 1, AccountTurns: 1})
		first := mustAcquire(t, q, "x", 0)
		order := ""
		var callers sync.WaitGroup
		for _, name := range "aaaabbc" {
			callers.Go(func() {
				defer mustAcquire(t, q, string(name), 0).Release()
				order += string(name)
			})
			synctest.Wait()
		}
		first.Release()
		callers.Wait()
		if order != "abcabaa" {
			t.Errorf("served %s, want abcabaa", order)
		}
	})
}

func TestLastTurnIsKeptForAnIdleAccount(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		q := NewQueue(Limits{Turns: 4, AccountTurns: 2})
		for _, name := range "aab" {
			mustAcquire(t, q, string(name), 0)
		}
		if _, err := q.Acquire(t.Context(), tenant("b"), 0, time.Second); !errors.Is(err, ErrBusy) {
			t.Errorf("a busy account asked for the last turn: %v", err)
		}
		mustAcquire(t, q, "c", 0)
	})
}

func TestSmallCallsDoNotStarveALargeOne(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		q := NewQueue(Limits{Turns: 10, AccountTurns: 10, Bytes: 10, AccountBytes: 10})
		held := mustAcquire(t, q, "small", 1)
		go func() { mustAcquire(t, q, "large", 10).Release() }()
		synctest.Wait()
		if _, err := q.Acquire(t.Context(), tenant("other"), 1, time.Second); !errors.Is(err, ErrBusy) {
			t.Errorf("a small call overtook the large one: %v", err)
		}
		held.Release()
		synctest.Wait()
	})
}

func TestSlowResponsesAreCutOffOnlyForOtherAccounts(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		q := NewQueue(Limits{Turns: 2, AccountTurns: 1, Bytes: 10, AccountBytes: 5})
		aborted := make(chan string, 10)
		for _, name := range []string{"a", "b"} {
			turn := mustAcquire(t, q, name, 1)
			turn.send(5, func() {
				aborted <- name
				go turn.Release()
			})
		}
		if _, err := q.Acquire(t.Context(), tenant("c"), 1, slowResponse/2); !errors.Is(err, ErrBusy) {
			t.Errorf("while the responses are recent: %v", err)
		}
		if _, err := q.Acquire(t.Context(), tenant("b"), 1, time.Minute); !errors.Is(err, ErrBusy) {
			t.Errorf("an account whose responses fill its share: %v", err)
		}
		mustAcquire(t, q, "c", 1)
		if len(aborted) != 1 || <-aborted != "a" {
			t.Error("want only the oldest response cut off")
		}
	})
}
