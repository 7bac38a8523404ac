package engine

import (
	"github.com/surehook/surehook"
)

// ExampleRequest returns the first attempt to deliver an event to a tenant's endpoint with
// the named profile, for documentation. The request has fixed IDs and times, and is signed
// with the fake secret that is also returned. data must be JSON. The store is not used.
func (e *Engine) ExampleRequest(profileName, eventType string, data []byte) (sent *surehook.SentRequest, secret string, err error) {
	return e.tester.ExampleRequest(profileName, eventType, data)
}
