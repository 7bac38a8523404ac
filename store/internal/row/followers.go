package row

import (
	"github.com/surehook/surehook/internal/core/storage"
)

// FollowerBudget decides which later rows of their sequences join the first rows of a
// claim. See storage.ClaimSelection.Followers.
type FollowerBudget struct {
	Rows, Bytes int // that the selection has left
	Now         int64
	Crashes     storage.CrashPolicy

	extended map[int64]bool // by order key
}

// Spend counts a claimed row with this much event data.
func (b *FollowerBudget) Spend(size int) {
	b.Rows--
	b.Bytes -= size
}

// Exhausted reports whether the claim is full.
func (b *FollowerBudget) Exhausted() bool { return b.Rows <= 0 || b.Bytes <= 0 }

// Extend reports whether followers may be added to the first row of a sequence. It
// allows that once per order key, because two owners can share one.
func (b *FollowerBudget) Extend(first *storage.Delivery, order int64) bool {
	if order == 0 || b.extended[order] || first.Lost >= b.Crashes.IsolateFrom {
		return false
	}
	if b.extended == nil {
		b.extended = make(map[int64]bool)
	}
	b.extended[order] = true
	return !b.Exhausted()
}

// Admits reports whether the next row of a sequence may be claimed.
func (b *FollowerBudget) Admits(due int64, lost int) bool {
	if b.Exhausted() || lost >= b.Crashes.IsolateFrom {
		return false
	}
	return due <= b.Now || due == Parked
}
