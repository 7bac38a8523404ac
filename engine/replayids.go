package engine

// SkippedEvent is an ID that a replay left out.
type SkippedEvent struct {
	ID string
	// Reason is SkipUnavailable, SkipCanceled, SkipTest, SkipUnsubscribed or SkipFiltered.
	Reason SkipReason
}
