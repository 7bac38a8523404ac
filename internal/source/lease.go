package source

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

const (
	leaseDuration = 10 * time.Second
	leaseInterval = 3 * time.Second // between renewals, and between another node's attempts
	leaseTimeout  = 2 * time.Second // of a request to the store
)

// Lease elects the node that reads an outbox table. It only saves the application's database
// from needless polls: two readers create no duplicates. It is not safe for concurrent use.
type Lease struct {
	store  storage.Sources // nil if there is no other node
	source string
	name   string
	node   string
	log    *slog.Logger

	held         bool
	askedAt      time.Time
	renewedAt    time.Time
	heldSince    time.Time // without a gap in which another node could have read
	failingSince time.Time // zero while the store responds
}

// Lease returns the lease of an outbox source. Call Cover before Hold.
func (t *Tracker) Lease(source string) *Lease {
	if !t.opt.Shared {
		return &Lease{heldSince: time.Now()}
	}
	return &Lease{store: t.opt.Store, source: source, node: t.node, log: t.opt.Logger.With("source", source)}
}

// Cover names the table that this node reaches, as its database identifies it. Nodes can
// reach one table at different addresses, or different tables at the same address.
func (l *Lease) Cover(table string) {
	digest := sha256.Sum256([]byte(table))
	name := fmt.Sprintf("%s/%x", l.source, digest[:8])
	if name == l.name {
		return
	}
	l.Release()
	l.name = name
	l.askedAt = time.Time{}
}

// Hold takes or renews the lease if that is due, and reports whether this node should read.
// The reader calls it before each poll, so a reader that is stuck loses the lease.
func (l *Lease) Hold(ctx context.Context) bool {
	if l.store == nil {
		return true
	}
	if time.Since(l.askedAt) < leaseInterval {
		return l.held
	}
	ctx, cancel := context.WithTimeout(ctx, leaseTimeout)
	defer cancel()
	started := time.Now()
	held, err := l.store.TakeSourceLease(ctx, l.name, l.node, leaseDuration)
	l.askedAt = time.Now()
	if err != nil {
		l.fail(err)
		return l.held
	}
	if l.Tenure() == 0 {
		l.heldSince = l.askedAt
	}
	l.failingSince = time.Time{}
	l.held = held
	l.renewedAt = started
	return held
}

// fail keeps this node's role for a while, and then lets it read. If only the lease's row is
// locked, no node could take it, and the table would not be read at all.
func (l *Lease) fail(err error) {
	if l.failingSince.IsZero() {
		l.failingSince = time.Now()
	}
	if l.held || time.Since(l.failingSince) < leaseDuration {
		return
	}
	l.log.Warn("cannot elect the reader of an outbox table; reading it on this node", "error", err)
	l.held = true
}

// Tenure returns how long this node has had the lease without a gap. It is 0 if another node may have it.
func (l *Lease) Tenure() time.Duration {
	if l.store != nil && l.lapsed() {
		return 0
	}
	return max(time.Since(l.heldSince), 1)
}

func (l *Lease) lapsed() bool {
	if !l.held || !l.failingSince.IsZero() {
		return true
	}
	return time.Since(l.renewedAt) >= leaseDuration
}

// Exclusive reports whether no other node can have read since a time. A node that lost the
// lease may have taken noticeDelay to notice that, and a killed one's last statement to end.
func (l *Lease) Exclusive(since time.Time, noticeDelay time.Duration) bool {
	return l.Tenure() >= time.Since(since)+noticeDelay
}

// Release lets another node take over without waiting for the lease to expire.
func (l *Lease) Release() {
	if !l.held {
		return
	}
	l.held = false
	l.askedAt = time.Time{}
	ctx, cancel := context.WithTimeout(context.Background(), leaseTimeout)
	defer cancel()
	_, _ = l.store.TakeSourceLease(ctx, l.name, l.node, 0) // otherwise it expires
}
