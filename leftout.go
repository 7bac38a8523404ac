package surehook

// LeftOut counts the undelivered events that a replay cannot send, by reason.
type LeftOut struct {
	Unsubscribed int `json:"not_subscribed,omitempty" doc:"The endpoint no longer subscribes to their type, subjects or identity."`
	Filtered     int `json:"filtered,omitempty" doc:"The endpoint's current filter rejects them."`
	Unavailable  int `json:"event_unavailable,omitempty" doc:"Their deliveries failed, and they are erased or past the replay window."`
}

// Total is the sum of the counts.
func (l LeftOut) Total() int { return l.Unsubscribed + l.Filtered + l.Unavailable }

// Plus returns the sums of two sets of counts.
func (l LeftOut) Plus(m LeftOut) LeftOut {
	return LeftOut{l.Unsubscribed + m.Unsubscribed, l.Filtered + m.Filtered, l.Unavailable + m.Unavailable}
}
