package storage

import (
	"context"
	"time"
)

// MaxPollSentinels limits the sentinels that share a poll.
const MaxPollSentinels = 10_000

// Polls stores the progress of providers that poll for events.
type Polls interface {
	// WatchPoll adds a sentinel to a subject's poll, unless it is there already. The first
	// sentinel creates the poll with state, due after wait.
	WatchPoll(ctx context.Context, provider, subject, sentinel string, state []byte, wait time.Duration) error
	// UnwatchPoll removes a sentinel from a poll, if it is there. Removing the last deletes the poll.
	UnwatchPoll(ctx context.Context, provider, subject, sentinel string) error
	// ClaimPolls returns up to limit of a provider's due polls, longest due first, and delays each by hold
	// to keep other nodes away. With subjects, it returns their polls even if they are not due.
	// next is the time until any poll is next due, or negative if there are no polls.
	ClaimPolls(ctx context.Context, provider string, subjects []string, hold time.Duration, limit int) (polls []*Poll, next time.Duration, err error)
	// SavePoll stores the State, Failures and Error of a claimed poll, and makes it due after wait.
	// It reports false if the poll has been deleted or claimed again.
	SavePoll(ctx context.Context, p *Poll, wait time.Duration) (saved bool, err error)
}

// Poll is a provider's progress at one subject, for all sentinels that watch it.
type Poll struct {
	Provider  string
	Subject   string
	Sentinels []string // their IDs, in the order in which they joined
	State     []byte   // in the provider's own format
	Due       time.Time
	Failures  int    // consecutive ones
	Error     string // of the last poll, for display; it must not contain a secret
}
