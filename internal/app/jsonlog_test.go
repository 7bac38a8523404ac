package app

import (
	"bytes"
	"log/slog"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestFastLogLineMatchesSlog(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		at := time.Now().Add(time.Duration(rapid.Int32().Draw(t, "offset"))).In(time.FixedZone("", 1800*rapid.IntRange(-4, 4).Draw(t, "zone")))
		level := rapid.SampledFrom([]slog.Level{slog.LevelInfo, slog.LevelWarn}).Draw(t, "level")
		compare := func(attrs ...slog.Attr) bool {
			var got, want bytes.Buffer
			fast := (&jsonHandler{to: &got}).tryWrite(at, level, "delivered", attrs)
			if fast {
				record := slog.NewRecord(at, level, "delivered", 0)
				record.AddAttrs(attrs...)
				_ = slog.NewJSONHandler(&want, nil).Handle(t.Context(), record)
			}
			if got.String() != want.String() {
				t.Fatalf("got %s, want %s", &got, &want)
			}
			return fast
		}
		if !compare(slog.String("id", rapid.StringMatching(`[a-z0-9_.:<>&' ]{0,40}`).Draw(t, "id")),
			slog.Int("n", rapid.Int().Draw(t, "n")),
			slog.Float64("ms", millis(time.Duration(rapid.Int64Range(0, 1e10).Draw(t, "micros"))*time.Microsecond))) {
			t.Fatal("an ordinary line did not take the fast path")
		}
		compare(slog.String("text", rapid.String().Draw(t, "text")))
		compare(slog.String("byte", string([]byte{rapid.Byte().Draw(t, "byte")})))
		compare(slog.Float64("number", rapid.Float64().Draw(t, "number")))
		compare(slog.Time("due", at))
	})
}
