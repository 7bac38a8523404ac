package httperror

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/surehook/surehook"
)

func TestACanceledRequestIsNoDatabaseWarning(t *testing.T) {
	for cause, want := range map[error]bool{context.Canceled: false, context.DeadlineExceeded: true} {
		var log strings.Builder
		err := surehook.Errorf(surehook.Unavailable, "the database is not responding").WithCause(cause)
		_ = Reporter{Log: slog.New(slog.NewTextHandler(&log, nil))}.Report("req_1", err)
		if warned := strings.Contains(log.String(), "WARN"); warned != want {
			t.Errorf("%v: warned is %t, want %t", cause, warned, want)
		}
	}
}
