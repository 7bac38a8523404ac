package validator

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"
)

const exponential = `^(?!x)(a|a?a)+$`

var slowText = []byte(quote(strings.Repeat("a", 100) + "!"))

// watchedContext reports when somebody begins to wait with it.
type watchedContext struct {
	context.Context
	waiting func()
}

func (c watchedContext) Done() <-chan struct{} {
	c.waiting()
	return c.Context.Done()
}

// fullQueue has no free slot.
func fullQueue(maxWait time.Duration) *queue {
	q := newQueue(2, maxWait)
	q.memory.TryAcquire(largeMemory)
	return q
}

func TestWaitingDocumentsHoldNothingThatOtherSchemasNeed(t *testing.T) {
	stuck := mustCompile(t, `{}`)
	for stuck.small.turns.TryAcquire(1) {
		continue
	}
	ctx, cancel := context.WithCancel(t.Context())
	var waiting, ended sync.WaitGroup
	for range 3 * concurrency {
		waiting.Add(1)
		ended.Go(func() {
			_, err := stuck.Validate(watchedContext{ctx, sync.OnceFunc(waiting.Done)}, []byte(`1`), new(Budget))
			if !errors.Is(err, context.Canceled) {
				t.Errorf("a waiting document: %v", err)
			}
		})
	}
	waiting.Wait()
	if !accepts(t, mustCompile(t, patternSchema(exponential)), "a") {
		t.Error("refused")
	}
	cancel()
	ended.Wait()
}

func TestSlowDocumentsOfManySchemasLeaveTheQueueOfFastOnes(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	full := fullQueue(0)
	var ended sync.WaitGroup
	var s *Schema
	for range concurrency + 1 {
		slow := mustCompile(t, patternSchema(exponential))
		slow.slow.queue = full
		started := make(chan struct{})
		start := sync.OnceFunc(func() { close(started) })
		slow.clock = func() time.Duration {
			start()
			return threadTime()
		}
		ended.Go(func() {
			if _, err := slow.Validate(ctx, slowText, new(Budget)); !errors.Is(err, context.Canceled) {
				t.Errorf("a slow document: %v", err)
			}
		})
		<-started
		s = slow
	}
	if err := smallQueue.memory.Acquire(ctx, largeMemory); err != nil {
		t.Fatal(err)
	}
	smallQueue.memory.Release(largeMemory)
	if !accepts(t, s, "a") {
		t.Error("a fast document of a slow schema is refused")
	}
	cancel()
	ended.Wait()
}

func TestOneSchemaCannotFillTheSlowQueue(t *testing.T) {
	if s := mustCompile(t, `{}`); s.slow.turns.TryAcquire(int64(slowQueue.slots)) {
		t.Errorf("it can take all %d slots", slowQueue.slots)
	}
}

func TestWaitingTooLongIsNoVerdict(t *testing.T) {
	s := mustCompile(t, patternSchema(exponential))
	s.slow.queue = fullQueue(time.Nanosecond)
	var budget Budget
	if _, err := s.Validate(t.Context(), slowText, &budget); !errors.Is(err, ErrBusy) {
		t.Errorf("got %v", err)
	}
	if budget != (Budget{}) {
		t.Errorf("charged %+v", budget)
	}
}

func TestAMatchThatGetsNoProcessorTimeIsNoVerdict(t *testing.T) {
	factors := timeoutFactors
	t.Cleanup(func() { timeoutFactors = factors })
	timeoutFactors = []float64{0.001, 0.002}
	s := mustCompile(t, patternSchema(exponential))
	s.clock = func() time.Duration { return 0 }
	if _, err := s.Validate(t.Context(), slowText, new(Budget)); !errors.Is(err, ErrBusy) {
		t.Errorf("got %v", err)
	}
}

func TestASecondAttemptReportsTheViolations(t *testing.T) {
	if !deepQueue.TryAcquire(1) {
		t.Fatal("the queue is in use")
	}
	s := mustCompile(t, `{"type":"array","items":{"$ref":"#"}}`)
	data := []byte(nest(`[`, `1`, `]`, stackNesting))
	_, err := s.attempt(t.Context(), &s.small, 0, data, new(Budget))
	deepQueue.Release(1)
	if !errors.Is(err, ErrSlow) {
		t.Errorf("the first attempt: %v", err)
	}
	got, err := s.attempt(t.Context(), &s.slow, 0, data, new(Budget))
	if err != nil {
		t.Fatal(err)
	}
	if len(got) != 1 || got[0].Keyword != "type" {
		t.Errorf("got %v", got)
	}
}
