package engine

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// place is the content of a cursor: the last number that was read, and how many events had
// left the inbox unread by then.
type place struct{ number, dropped int64 }

// expired returns a *CursorError if events were dropped since the place was given out, or if
// the inbox has not reached it, which happens after the store was restored.
func (p place) expired(key int64, got storage.InboxPage) error {
	switch {
	case p.number > got.Last || p.dropped > got.Dropped:
		next := place{dropped: got.Dropped}
		return &CursorError{Err: surehook.Errorf(surehook.CursorExpired,
			"the store was restored to a state older than this cursor; use next_cursor to continue from the first unacknowledged event"), Next: next.text(key)}
	case p.dropped < got.Dropped:
		next, n := place{number: p.number, dropped: got.Dropped}, got.Dropped-p.dropped
		return &CursorError{Err: surehook.Errorf(surehook.CursorExpired,
			"unacknowledged events (%d) were removed from the inbox by retention, erasure or the inbox limit; continue with next_cursor, and look for them in the dead letters", n),
			Next: next.text(key), Dropped: n}
	}
	return nil
}

// A cursor holds a version, its two numbers, and a checksum of them and the inbox, so that
// a damaged cursor, or another inbox's, is refused.
const (
	placeVersion = 2
	placeLen     = 1 + 8 + 8 + 4
)

func (p place) text(key int64) string {
	b := binary.BigEndian.AppendUint64([]byte{placeVersion}, uint64(p.number))
	b = binary.BigEndian.AppendUint64(b, uint64(p.dropped))
	return base64.RawURLEncoding.EncodeToString(append(b, placeCheck(key, b)...))
}

func placeCheck(key int64, b []byte) []byte {
	sum := sha256.Sum256(append(binary.BigEndian.AppendUint64([]byte("inbox\x00"), uint64(key)), b...))
	return sum[:4]
}

func parsePlace(key int64, text string) (place, error) {
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(b) != placeLen || b[0] != placeVersion || string(placeCheck(key, b[:17])) != string(b[17:]) {
		return place{}, surehook.Invalid("cursor", "is not a cursor of this inbox; omit it to start from the first unacknowledged event")
	}
	p := place{number: int64(binary.BigEndian.Uint64(b[1:])), dropped: int64(binary.BigEndian.Uint64(b[9:]))}
	if p.number < 0 || p.dropped < 0 {
		return place{}, surehook.Invalid("cursor", "is not a cursor of this inbox")
	}
	return p, nil
}
