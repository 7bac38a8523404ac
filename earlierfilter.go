package surehook

import "time"

// MaxEarlierFilters is the number of replaced filters that an endpoint keeps.
const MaxEarlierFilters = 16

// EarlierFilter is a filter that an endpoint had for events accepted after From, up to
// and including Until. It decides about deliveries that were queued in that time.
type EarlierFilter struct {
	Filter string    `json:"filter,omitempty"` // empty: the endpoint had none
	From   time.Time `json:"from,omitzero"`
	Until  time.Time `json:"until"`
}
