package app

import (
	"io"
	"log/slog"
	"math"
	"strconv"
	"sync"
	"time"
)

// jsonHandler is slog's JSON handler with a fast path for the line that is logged
// for every attempt. WithAttrs and WithGroup return slog's own handler.
type jsonHandler struct {
	slog.Handler
	to io.Writer // must be safe for concurrent use
}

var logBuffers = sync.Pool{New: func() any { return new([1024]byte) }}

// tryWrite writes the same bytes as slog would. It writes nothing and returns
// false unless every value is simple. The message and keys must not need escapes.
func (h *jsonHandler) tryWrite(at time.Time, level slog.Level, message string, attrs []slog.Attr) bool {
	buf := logBuffers.Get().(*[1024]byte)
	defer logBuffers.Put(buf)
	b := at.AppendFormat(append(buf[:0], `{"time":"`...), time.RFC3339Nano)
	b = append(append(b, `","level":"`...), level.String()...)
	b = append(append(append(b, `","msg":"`...), message...), '"')
	for i := range attrs {
		b = append(append(append(b, `,"`...), attrs[i].Key...), `":`...)
		var ok bool
		if b, ok = appendSimpleValue(b, attrs[i].Value); !ok {
			return false
		}
	}
	_, _ = h.to.Write(append(b, "}\n"...)) // slog.Logger ignores write errors too
	return true
}

// appendSimpleValue handles integers, ASCII strings that need no escapes, and
// numbers with at most three decimals.
func appendSimpleValue(b []byte, v slog.Value) ([]byte, bool) {
	switch v.Kind() {
	case slog.KindInt64:
		return strconv.AppendInt(b, v.Int64(), 10), true
	case slog.KindString:
		s := v.String()
		for _, c := range []byte(s) {
			if c < ' ' || c > '~' || c == '"' || c == '\\' {
				return b, false
			}
		}
		return append(append(append(b, '"'), s...), '"'), true
	case slog.KindFloat64:
		f := v.Float64()
		thousandths := int64(f*1000 + 0.5)
		if math.Signbit(f) || f > 1e9 || float64(thousandths)/1000 != f {
			return b, false
		}
		b = strconv.AppendInt(b, thousandths/1000, 10)
		if rest := thousandths % 1000; rest != 0 {
			for b = append(b, '.'); rest != 0; rest = rest % 100 * 10 {
				b = append(b, byte('0'+rest/100))
			}
		}
		return b, true
	}
	return b, false
}
