package kit

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
)

func TestWhen(t *testing.T) {
	now := time.Date(2026, 1, 14, 12, 0, 0, 0, time.UTC)
	for in, want := range map[string]string{"24h": "2026-01-13T12:00:00Z", "2026-01-02": "2026-01-02T00:00:00Z", "2026-01-02T03:04:05+01:00": "2026-01-02T02:04:05Z"} {
		w := When{now: func() time.Time { return now }}
		if err := w.Set(in); err != nil || w.String() != want {
			t.Errorf("%s: %s, %v", in, &w, err)
		}
	}
	for _, in := range []string{"", "yesterday", "-1h"} {
		if err := (&When{}).Set(in); err == nil {
			t.Errorf("%q was taken", in)
		}
	}
}

// API errors get an exit code and a hint.
func TestExitCodes(t *testing.T) {
	c := &CLI{}
	for status, want := range map[int]int{400: ExitUsage, 401: ExitRefused, 403: ExitRefused, 404: ExitNotFound, 409: ExitFailed, 422: ExitFailed, 500: ExitFailed, 503: ExitUnavailable} {
		e, ok := errors.AsType[*ExitError](c.Explain(&client.Problem{Status: status, Detail: "x"}))
		if !ok || e.Code != want {
			t.Errorf("%d: %+v", status, e)
		}
	}
	if e, ok := errors.AsType[*ExitError](c.Explain(context.DeadlineExceeded)); !ok || e.Code != ExitUnavailable {
		t.Errorf("%+v", e)
	}
	// The request may have succeeded, so the hint must not say that nothing was changed.
	if e, ok := errors.AsType[*ExitError](c.Explain(&client.AnswerError{Host: "h"})); !ok || e.Code != ExitFailed || strings.Contains(e.Hint, "nothing was changed") {
		t.Errorf("%+v", e)
	}
}
