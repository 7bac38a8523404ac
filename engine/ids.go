package engine

import (
	"cmp"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/oklog/ulid/v2"
)

func (e *Engine) newULID(t time.Time) string { return e.entropy.next(t).String() }

// NewID makes an id with a prefix, e.g. "evt".
func (e *Engine) NewID(prefix string) string {
	var text [ulid.EncodedSize]byte
	_ = e.entropy.next(e.now()).MarshalTextTo(text[:]) // fails only for a buffer of another size
	return prefix + "_" + string(text[:])
}

// lockedEntropy makes ULIDs that ascend within a millisecond. It reads its
// random bytes in bulk: one read of the system's an id would be felt.
type lockedEntropy struct {
	mu  sync.Mutex
	src *ulid.MonotonicEntropy
	id  ulid.ULID // filled in place, because ulid.New allocates
}

func newEntropy(r io.Reader) *lockedEntropy {
	var seed [32]byte
	if _, err := io.ReadFull(r, seed[:]); err != nil {
		panic("engine: no entropy: " + err.Error()) // crypto/rand never fails; an injected reader must not
	}
	return &lockedEntropy{src: ulid.Monotonic(rand.NewChaCha8(seed), 0)}
}

func (l *lockedEntropy) next(t time.Time) ulid.ULID {
	const timeBytes = 6
	l.mu.Lock()
	defer l.mu.Unlock()
	ms := ulid.Timestamp(t)
	if err := cmp.Or(l.id.SetTime(ms), l.src.MonotonicRead(ms, l.id[timeBytes:])); err != nil { // 2^80 ids in one millisecond
		return ulid.MustNew(ms+1, l.src)
	}
	return l.id
}
