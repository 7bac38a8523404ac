package api

import (
	"net/http"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service"
)

// Patterns lists the routes that a handler answers, "METHOD /path".
func Patterns(h http.Handler) []string {
	s := h.(*Handler)
	out := append([]string(nil), s.routes.patterns...)
	for pattern := range s.raw {
		out = append(out, pattern)
	}
	return out
}

// The decoding of events, for fuzzing.
var (
	Batch = batch
)

// DecodeEvent decodes one event.
var DecodeEvent = func(body []byte) (*surehook.Event, error) {
	var ev surehook.Event
	d := decoder{}
	if err := d.event(body, &ev); err != nil {
		return nil, err
	}
	return &ev, d.Err()
}

// The sources of the generated tables in docs.
var RequestCodes, DeliveryCodes = requestCodes, deliveryCodes

const (
	LookupsPerTest    = service.LookupsPerTest
	UploadTimeout     = uploadTimeout
	BodyTimeout       = bodyTimeout
	MaxBatch          = service.MaxBatch
	MaxBatchBody      = maxBatchBody
	MaxBody           = maxBody
	MaxAttributeBytes = maxAttributeBytes
)
