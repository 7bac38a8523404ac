package service

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/messagelog"
)

// payloads reads the data of events in the given order, until it has at least maxBytes.
// Events that are gone or erased have none.
func (s *Service) payloads(ctx context.Context, events []int64, maxBytes int) (map[int64][]byte, error) {
	var distinct []int64
	for _, key := range events {
		if !slices.Contains(distinct, key) {
			distinct = append(distinct, key)
		}
	}
	data := make(map[int64][]byte)
	if len(distinct) == 0 {
		return data, nil
	}
	if log, err := messagelog.Of(s.store); err == nil {
		return log.Payloads(ctx, distinct, maxBytes)
	}
	for _, key := range distinct { // a custom store reads one event at a time
		ev, err := s.store.EventByKey(ctx, key)
		if surehook.CodeOf(err) == surehook.NotFound {
			continue
		}
		if err != nil {
			return nil, err
		}
		data[key] = ev.Data
	}
	return data, nil
}
