package engine

// HandoffsLost counts the events that Options.Handoff didn't see or failed on.
func (e *Engine) HandoffsLost() int64 {
	return e.handoff.Lost()
}
