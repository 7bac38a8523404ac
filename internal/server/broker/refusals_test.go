package broker

import (
	"errors"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit"
)

var errBad = errors.New("it is bad")

// results returns messages with the positions from first on, and one refusal or none.
func results(first, count int, refusal error) []Message {
	batch := make([]Message, count)
	for i := range batch {
		batch[i] = Message{Position: strconv.Itoa(first + i), Refusal: refusal}
	}
	return batch
}

func TestARunOfBadMessagesIsAFailureUntilGoodOnesFollow(t *testing.T) {
	w := newRefusalWatch(&source.Config{})
	w.observe(results(0, 3*overflowAfter, errBad), time.Now())
	if w.keep() != KeepNone || w.failure() == nil {
		t.Fatalf("keep is %d and the failure is %v, want a failure that keeps nothing", w.keep(), w.failure())
	}
	w.observe(results(0, recoveredAfter, nil), time.Now())
	if err := w.failure(); err != nil {
		t.Errorf("the source has not recovered: %v", err)
	}
}

func TestAShortRunHaltsOnlyATransformThatNeverWorked(t *testing.T) {
	for stored, want := range []Keep{KeepAll, KeepNone} {
		w := newRefusalWatch(&source.Config{Transform: &expr.Mapping{}})
		w.observe(append(results(0, stored, nil), Message{skipped: true}), time.Now())
		w.observe(results(1, refusingAfter, errBad), time.Now())
		if w.keep() != want || w.failure() == nil {
			t.Errorf("after %d stored messages, keep is %d and the failure is %v", stored, w.keep(), w.failure())
		}
		w.observe(nil, time.Now().Add(2*runExpiry))
		if (w.failure() != nil) != (want == KeepAll) {
			t.Errorf("after %d stored messages and a long pause, the failure is %v", stored, w.failure())
		}
	}
}

func TestATransformThatStopsWorkingKeepsMessagesInTheBroker(t *testing.T) {
	w := newRefusalWatch(&source.Config{Transform: &expr.Mapping{}})
	w.observe(results(0, 1, nil), time.Now())
	w.observe(results(1, overflowAfter+1, source.WithReason(source.ReasonTransform, errBad)), time.Now())
	if w.keep() != KeepAll {
		t.Errorf("keep is %d, want KeepAll", w.keep())
	}
}

func TestATransformThatFailsForOneKindOfMessageIsAFailure(t *testing.T) {
	const oneIn = 20
	failed := source.WithReason(source.ReasonTransform, errBad)
	for pause, fails := range map[time.Duration]bool{time.Second: true, time.Minute: false} {
		w := newRefusalWatch(&source.Config{Transform: &expr.Mapping{}})
		now := time.Now()
		for i := range 3 * overflowAfter {
			now = now.Add(pause)
			w.observe(append(results(i, 1, failed), results(0, oneIn-1, nil)...), now)
		}
		if (w.failure() != nil) != fails || w.keep() != KeepNone {
			t.Errorf("one every %v: keep is %d, and the failure is %v", pause, w.keep(), w.failure())
		}
		w.observe(results(0, 1, nil), now.Add(overflowPeriod))
		if w.failure() != nil {
			t.Errorf("one every %v: afterwards, the failure is %v", pause, w.failure())
		}
	}
}

func TestOccasionalOrRepeatedBadMessagesAreNoFailure(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	occasional := newRefusalWatch(&source.Config{})
	repeated := newRefusalWatch(&source.Config{})
	for i := range 20_000 {
		var refusal error
		if random.IntN(20) == 0 {
			refusal = errBad
		}
		occasional.observe(results(i, 1, refusal), time.Now())
		repeated.observe(results(i%3, 1, errBad), time.Now())
		if err := errors.Join(occasional.failure(), repeated.failure()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestOneActivitysSuccessDoesNotHideAnothersFailure(t *testing.T) {
	var log testkit.Buffer
	h := &health{status: source.NewStatus(), log: slog.New(slog.NewTextHandler(&log, nil))}
	for range 5 {
		h.report(consuming, source.WithReason(source.ReasonPermission, errBad))
		h.report(inspecting, nil)
		h.logRefusals(results(0, 2, errBad))
		if state, _, _ := h.status.Local(); state != source.Disconnected || h.status.Reason() != source.ReasonPermission {
			t.Fatalf("the source is %s because of %q", state, h.status.Reason())
		}
	}
	if lines := strings.Count(log.String(), "\n"); lines != 2 {
		t.Errorf("want a line for the failure and one for the refusals, got %s", log.String())
	}
	h.report(consuming, nil)
	if state, _, _ := h.status.Local(); state != source.Running || h.status.Reason() != "" {
		t.Errorf("after recovering, the source is %s because of %q", state, h.status.Reason())
	}
}
