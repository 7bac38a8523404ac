package cli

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
		w := when{now: func() time.Time { return now }}
		if err := w.Set(in); err != nil || w.String() != want {
			t.Errorf("%s: %s, %v", in, &w, err)
		}
	}
	for _, in := range []string{"", "yesterday", "-1h"} {
		if err := (&when{}).Set(in); err == nil {
			t.Errorf("%q was taken", in)
		}
	}
}

// Errors of the API get their exit codes, and say what to do.
func TestExitCodes(t *testing.T) {
	c := &cmd{}
	for status, want := range map[int]int{400: exitUsage, 401: exitRefused, 403: exitRefused, 404: exitNotFound, 409: exitFailed, 422: exitFailed, 500: exitFailed, 503: exitUnavailable} {
		e, ok := errors.AsType[*exitError](c.explain(&client.Problem{Status: status, Detail: "x"}))
		if !ok || e.code != want {
			t.Errorf("%d: %+v", status, e)
		}
	}
	if e, ok := errors.AsType[*exitError](c.explain(context.DeadlineExceeded)); !ok || e.code != exitUnavailable {
		t.Errorf("%+v", e)
	}
	// What was asked may be done: nobody may be told that nothing was changed.
	if e, ok := errors.AsType[*exitError](c.explain(&client.AnswerError{Host: "h"})); !ok || e.code != exitFailed || strings.Contains(e.hint, "nothing was changed") {
		t.Errorf("%+v", e)
	}
}
