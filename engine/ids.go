package engine

import (
	"cmp"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// idSource generates ULIDs that ascend within a millisecond. It is safe for concurrent use.
type idSource struct {
	now func() time.Time

	mu  sync.Mutex
	src *ulid.MonotonicEntropy
	id  ulid.ULID // filled in place, because ulid.New allocates
}

// newIDSource reads a seed only once, because a system call for each ID would be too slow.
func newIDSource(entropy io.Reader, now func() time.Time) *idSource {
	var seed [32]byte
	if _, err := io.ReadFull(entropy, seed[:]); err != nil {
		panic("engine: no entropy: " + err.Error()) // crypto/rand never fails; an injected reader must not
	}
	return &idSource{now: now, src: ulid.Monotonic(rand.NewChaCha8(seed), 0)}
}

func (l *idSource) newID(prefix string) string { return l.newIDAt(prefix, l.now()) }

func (l *idSource) newAttemptID(t time.Time) string { return l.newIDAt("dlv", t) }

func (l *idSource) newIDAt(prefix string, t time.Time) string {
	var text [ulid.EncodedSize]byte
	_ = l.next(t).MarshalTextTo(text[:]) // fails only for a buffer of another size
	return prefix + "_" + string(text[:])
}

func (l *idSource) newULID(t time.Time) string { return l.next(t).String() }

// pullAttempt returns the successful attempt that reading a delivery from an inbox counts as.
func (l *idSource) pullAttempt(d storage.Delivery) *surehook.Attempt {
	now := l.now()
	return &surehook.Attempt{ID: l.newAttemptID(now), EventKey: d.EventKey, EndpointKey: d.EndpointKey, Number: d.Attempt + 1,
		Status: surehook.AttemptSucceeded, CreatedAt: now}
}

func (l *idSource) next(t time.Time) ulid.ULID {
	const timeBytes = 6
	l.mu.Lock()
	defer l.mu.Unlock()
	ms := ulid.Timestamp(t)
	if err := cmp.Or(l.id.SetTime(ms), l.src.MonotonicRead(ms, l.id[timeBytes:])); err != nil { // fails only after 2^80 IDs in one millisecond
		return ulid.MustNew(ms+1, l.src)
	}
	return l.id
}
