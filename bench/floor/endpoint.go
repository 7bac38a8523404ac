package main

import "sync"

// maxWaiting is the number of an endpoint's events that can wait without their publishers.
const maxWaiting = 32

// endpoint gets one request at a time until it has responded. Otherwise receivers
// that hang would take a connection and a TLS handshake for every event.
type endpoint struct {
	url        string
	responsive chan struct{} // closed after the first response
	turn       chan struct{} // has an element while the one request is in flight
	waiting    chan struct{} // has an element for each event that waits without its publisher
	once       sync.Once
}

func newEndpoint(url string) *endpoint {
	return &endpoint{
		url:        url,
		responsive: make(chan struct{}),
		turn:       make(chan struct{}, 1),
		waiting:    make(chan struct{}, maxWaiting),
	}
}

func (e *endpoint) markResponsive() { e.once.Do(func() { close(e.responsive) }) }

// admit waits until a request may be sent, and returns the function to call after it. If the
// event must wait and there is room, admit first calls accept, so that a receiver that hangs
// does not hold up a publisher that other tenants share.
func (e *endpoint) admit(accept func()) (release func()) {
	select {
	case <-e.responsive:
		return func() {}
	case e.turn <- struct{}{}:
		return e.endTurn
	default:
	}
	select {
	case e.waiting <- struct{}{}:
		defer func() { <-e.waiting }()
		accept()
	default:
	}
	select {
	case <-e.responsive:
		return func() {}
	case e.turn <- struct{}{}:
		return e.endTurn
	}
}

func (e *endpoint) endTurn() { <-e.turn }
