package lifecycle_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/lifecycle"
	"github.com/surehook/surehook/internal/testkit"
)

func TestGateIsAliveBetweenStartAndClose(t *testing.T) {
	gate := lifecycle.NewGate()
	if err := gate.Alive(); surehook.CodeOf(err) != surehook.Unavailable {
		t.Errorf("before Start: %v", err)
	}
	if err := errors.Join(gate.Start(), gate.Alive()); err != nil {
		t.Errorf("after Start: %v", err)
	}
	if gate.Start() == nil {
		t.Error("a second Start succeeded")
	}
	gate.Close()
	for _, err := range []error{gate.Alive(), gate.Enter()} {
		if !errors.Is(err, lifecycle.ErrStopping) {
			t.Errorf("after Close: %v", err)
		}
	}
}

func TestShutdownCancelsAndWaitsForASlowCall(t *testing.T) {
	gate := lifecycle.NewGate()
	ctx, leave, err := gate.EnterCancelable(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	finished := false
	go func() {
		<-ctx.Done()
		finished = true
		leave()
	}()
	gate.Cancel()
	gate.Close()
	if !finished {
		t.Error("Close returned before the call had left")
	}
}

func TestAwaitAbandonsAFunctionAfterTheGracePeriod(t *testing.T) {
	errResult := errors.New("the function's result")
	for takes, want := range map[time.Duration]error{time.Minute: errResult, 90 * time.Second: errResult, time.Hour: context.DeadlineExceeded} {
		testkit.Bubble(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 80*time.Second)
			defer cancel()
			err := lifecycle.Await(ctx, 20*time.Second, func() error {
				_ = lifecycle.Sleep(t.Context(), takes)
				return errResult
			})
			if !errors.Is(err, want) {
				t.Errorf("a function that takes %s: got %v, want %v", takes, err, want)
			}
		})
	}
}
