package schedule

import "github.com/surehook/surehook/engine/internal/dispatch/fairshare"

// claimBytes is what a lane may claim although memory is over its limit, so that
// lanes with large queues do not slow down lanes with small ones.
const claimBytes = 64 << 10

// Memory is the event data in the queues of all lanes, in bytes. The fair scheduler
// bounds the data of requests in flight.
type Memory struct{ Queued, Limit int }

// Large reports whether an event of this size is worth managing individually.
func Large(size int) bool { return size > fairshare.FreeBytes }

// available returns how many more bytes a lane may queue. Half of the limit is
// reserved for responsive endpoints.
func (m Memory) available(responsive bool) int {
	if responsive {
		return m.Limit - m.Queued
	}
	return m.Limit/2 - m.Queued
}

func (m Memory) exceeded() bool { return m.Queued > m.Limit }

// guaranteed returns how many small rows a queue may hold without available memory.
func (m Memory) guaranteed() int {
	if m.Queued <= 2*m.Limit {
		return queueMin
	}
	return 1
}

// fits reports whether a queue of n rows may take one more.
func (m Memory) fits(n, size int, responsive bool) bool {
	return size <= m.available(responsive) || (!Large(size) && n < m.guaranteed())
}
