package surehook

import (
	"time"
)

// Pulled tells an endpoint whose events wait in an inbox.
func (e *Endpoint) Pulled() bool { return e.Inbox != 0 }

// InboxState is how full an inbox is.
type InboxState struct {
	Inbox   int64
	Events  int64     // that wait
	Bytes   int64     // of their data
	Oldest  time.Time // when the first of them was accepted; zero: none waits
	Dropped int64     // all events that have left the inbox without being acknowledged
}

// PullSession is a reader that comes and goes, with an inbox that any number of
// endpoints of its scope may feed. It lives until it is closed, or idle for too long.
type PullSession struct {
	Key       int64 // also its inbox
	ID        string
	Tenant    string
	Partner   string
	CreatedAt time.Time
	SeenAt    time.Time // when it was last heard of
	EndedAt   time.Time // zero: it lives
	EndReason string    // PullSessionClosed or PullSessionIdle
}

// Why a session ended.
const (
	PullSessionClosed = "closed"
	PullSessionIdle   = "idle"
)
