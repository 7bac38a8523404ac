package service

import (
	"context"
	"slices"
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
	if len(distinct) == 0 {
		return map[int64][]byte{}, nil
	}
	return s.caps.Payloads.Payloads(ctx, distinct, maxBytes)
}
