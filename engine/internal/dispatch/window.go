package dispatch

import "github.com/surehook/surehook"

// Window returns the replay window at an endpoint, given the engine's.
func Window(w surehook.Window, e *surehook.Endpoint) surehook.Window {
	w.FromAcceptance = !profileOf(e).WindowFromOccurrence
	return w
}
