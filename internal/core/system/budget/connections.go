package budget

import "context"

// Connections limits how many of a store's connections requests may hold, so that the
// rest are always free for Reserved work.
type Connections struct{ cheap, expensive *Queue }

// NewConnections sets the limits for Cheap and Expensive queries.
func NewConnections(cheap, expensive int) *Connections {
	return &Connections{
		cheap:     NewQueue(Limits{Turns: cheap, AccountTurns: cheap}),
		expensive: NewQueue(Limits{Turns: expensive, AccountTurns: expensive}),
	}
}

// Acquire waits until the context's request may take a connection from the store's pool.
// It returns at once for Reserved work, and for a request that already has permission:
// waiting again would be a deadlock.
func (c *Connections) Acquire(ctx context.Context) (release func(), err error) {
	r := From(ctx)
	if r == nil {
		return func() {}, nil
	}
	r.mu.Lock()
	account, class, connected := r.account, r.class, r.connected
	r.mu.Unlock()
	if connected {
		return func() {}, nil
	}
	queue := c.cheap
	if class == Expensive {
		queue = c.expensive
	}
	turn, err := queue.Acquire(ctx, account, 0, NoTimeout)
	if err != nil {
		return nil, err
	}
	r.setConnected(true)
	return func() {
		r.setConnected(false)
		turn.Release()
	}, nil
}

func (r *Request) setConnected(connected bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.connected = connected
}
