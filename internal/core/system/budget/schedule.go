// Package budget divides a node's concurrency, memory and database connections fairly
// between accounts, and keeps some connections for publishing and delivery.
//
// A Queue hands out turns. A Request holds one caller's turn, and travels in the context,
// so that a store's Connections can tell whose query it is about to run.
package budget

import "slices"

// Account identifies callers that share a limit. At most one field is set.
type Account struct{ Tenant, Partner, Key string }

// Limits bounds a Queue. Zero bytes are enough for turns that reserve none.
type Limits struct {
	Turns, AccountTurns int
	Bytes, AccountBytes int64
}

// Stats is the current use of a Queue.
type Stats struct {
	Running, Waiting int
	Bytes            int64
}

// schedule decides whose turn is next. It has no locks and no clock.
type schedule struct {
	Limits
	total    Stats
	accounts map[Account]*share // only accounts that hold or await a turn
	rotation []*share           // the accounts that are waiting, least recently served first
}

// share is one account's use of a schedule.
type share struct {
	account Account
	turns   int // not yet released, in any state
	running int
	bytes   int64
	waiting []*Turn // oldest first
}

type turnState int

const (
	waiting turnState = iota
	running
	sending // holds only the memory of its response
	released
)

// enqueue adds a waiting turn.
func (s *schedule) enqueue(t *Turn, account Account) {
	if s.accounts[account] == nil {
		s.accounts[account] = &share{account: account}
	}
	t.share = s.accounts[account]
	t.share.turns++
	if len(t.share.waiting) == 0 {
		s.rotation = append(s.rotation, t.share)
	}
	t.share.waiting = append(t.share.waiting, t)
	s.total.Waiting++
}

// next returns the first waiting turn of the account that runs the fewest, among the
// accounts that are within their own limits. It may not fit in the total memory yet.
func (s *schedule) next() *Turn {
	if s.total.Running >= s.Turns {
		return nil
	}
	var best *share
	for _, a := range s.rotation {
		if !s.withinShare(a) {
			continue
		}
		if best == nil || a.running < best.running {
			best = a
		}
	}
	if best == nil {
		return nil
	}
	return best.waiting[0]
}

// withinShare keeps the last free turn for an account that has none, so that a newcomer
// waits only if as many accounts are busy as there are turns, or nearly so.
func (s *schedule) withinShare(a *share) bool {
	if a.bytes+a.waiting[0].bytes > s.AccountBytes {
		return false
	}
	if a.running == 0 {
		return true
	}
	return a.running < s.AccountTurns && s.total.Running < s.Turns-1
}

// shortfall returns the bytes that must be freed before a waiting turn fits.
func (s *schedule) shortfall(t *Turn) int64 { return s.total.Bytes + t.bytes - s.Bytes }

// start runs the next turn and returns it, or nil if there is none that fits. Smaller
// turns do not overtake it, because they could starve it.
func (s *schedule) start() *Turn {
	t := s.next()
	if t == nil || s.shortfall(t) > 0 {
		return nil
	}
	s.move(t, running, t.bytes)
	return t
}

// move puts a turn in a later state, in which it holds the given memory.
func (s *schedule) move(t *Turn, to turnState, bytes int64) {
	a := t.share
	held := t.bytes
	switch t.state {
	case waiting:
		held = 0
		s.dequeue(t, to == running)
	case running:
		a.running--
		s.total.Running--
	}
	t.state = to
	t.bytes = bytes
	a.bytes += bytes - held
	s.total.Bytes += bytes - held
	switch to {
	case running:
		a.running++
		s.total.Running++
	case released:
		a.turns--
		if a.turns == 0 {
			delete(s.accounts, a.account)
		}
	}
}

// dequeue removes a waiting turn. An account that was served goes to the end of the rotation.
func (s *schedule) dequeue(t *Turn, served bool) {
	a := t.share
	a.waiting = remove(a.waiting, t)
	s.total.Waiting--
	if len(a.waiting) == 0 {
		s.rotation = remove(s.rotation, a)
	} else if served {
		s.rotation = append(remove(s.rotation, a), a)
	}
}

// remove deletes an item that is in the list.
func remove[T comparable](list []T, item T) []T {
	i := slices.Index(list, item)
	return slices.Delete(list, i, i+1)
}
