package budget

import (
	"context"
	"sync"
	"time"
)

// Class selects the database connections that a query may use.
type Class int

// The classes, in ascending order of cost.
const (
	// Reserved is publishing, delivery and the node's own work: any query whose context has no Request.
	Reserved Class = iota
	Cheap
	Expensive
)

// Need is what one call asks of the budgets.
type Need struct {
	Class   Class
	Queue   *Queue // nil if the call takes no turn
	Bytes   int64  // the working memory to reserve
	Timeout time.Duration
}

// Request is the use of the budgets by one API request, console page or background step.
// It holds at most one turn, so its calls cannot wait for each other.
//
// Only the request's own goroutine may call its methods.
type Request struct {
	ctx     context.Context
	need    Need
	turn    *Turn  // nil while the request is idle, or needs none
	refused *Queue // the queue that it has waited for in vain

	// Stores read these fields, possibly from other goroutines.
	mu        sync.Mutex
	account   Account
	class     Class
	connected bool
}

type requestKey struct{}

// NewRequest returns a Request, and a context that carries it. Until Enter, its queries
// are Cheap and share one anonymous account. The caller must call Release.
func NewRequest(ctx context.Context) (context.Context, *Request) {
	r := &Request{ctx: ctx, class: Cheap}
	return context.WithValue(ctx, requestKey{}, r), r
}

// From returns the context's Request, or nil.
func From(ctx context.Context) *Request {
	r, _ := ctx.Value(requestKey{}).(*Request)
	return r
}

// Exempt returns a context whose queries are Reserved. Use it for work that publishers
// may wait for, such as refreshing a shared cache.
func Exempt(ctx context.Context) context.Context {
	if From(ctx) == nil {
		return ctx
	}
	return context.WithValue(ctx, requestKey{}, (*Request)(nil))
}

// urgent takes the place of a Request in a context.
type urgent struct{}

// Urgent is Exempt, and its reads do not even wait for Reserved work, which a lock may have
// blocked. It is for the rare request that tells the operator about such a lock.
func Urgent(ctx context.Context) context.Context {
	return context.WithValue(ctx, requestKey{}, urgent{})
}

// IsUrgent reports whether ctx comes from Urgent.
func IsUrgent(ctx context.Context) bool { return ctx.Value(requestKey{}) == urgent{} }

// Enter waits for the turn of a call. A request that holds an Expensive turn keeps it for
// cheaper calls, because it may still have the results in memory, or be their caller.
// After ErrBusy, further calls fail at once instead of waiting for the same queue again.
func (r *Request) Enter(account Account, need Need) error {
	if r.covers(need) {
		return nil
	}
	if need.Timeout != NoTimeout && need.Queue != nil && need.Queue == r.refused {
		return ErrBusy
	}
	r.pause()
	r.need = need
	r.mu.Lock()
	r.account = account
	r.class = need.Class
	r.mu.Unlock()
	err := r.acquire(r.ctx, need.Timeout)
	if err != nil {
		r.refused = need.Queue
	}
	return err
}

func (r *Request) covers(need Need) bool {
	if r.turn == nil {
		return false
	}
	if need.Queue == r.need.Queue {
		return need.Bytes <= r.need.Bytes
	}
	return need.Class < r.need.Class
}

func (r *Request) acquire(ctx context.Context, timeout time.Duration) (err error) {
	if r.need.Queue != nil {
		r.turn, err = r.need.Queue.Acquire(ctx, r.account, r.need.Bytes, timeout)
	}
	return err
}

func (r *Request) pause() {
	if r.turn != nil {
		r.turn.Release()
		r.turn = nil
	}
}

// Release returns the request's turn. A stream may enter again afterwards.
func (r *Request) Release() {
	r.pause()
	r.refused = nil
	r.need = Need{}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.class = Cheap
}

// Pause gives up the turn of the context's request, if any, before it waits for an event.
func Pause(ctx context.Context) {
	if r := From(ctx); r != nil {
		r.pause()
	}
}

// Resume waits for the turn that a request gave up by Pause or by writing to its
// response. The request was admitted before, so only the end of ctx can fail it.
func Resume(ctx context.Context) error {
	r := From(ctx)
	if r == nil || r.turn != nil {
		return nil
	}
	return r.acquire(ctx, NoTimeout)
}
