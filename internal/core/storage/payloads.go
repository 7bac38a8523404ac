package storage

import (
	"context"

	"github.com/surehook/surehook"
)

// PayloadReader reads the data of several events.
type PayloadReader interface {
	// Payloads reads the data of distinct events in the given order, until it has at
	// least maxBytes. Events that are gone, erased or damaged have none.
	Payloads(ctx context.Context, events []int64, maxBytes int) (map[int64][]byte, error)
}

// publicPayloads reads one event at a time.
type publicPayloads struct{ store surehook.History }

func (p publicPayloads) Payloads(ctx context.Context, events []int64, maxBytes int) (map[int64][]byte, error) {
	data := make(map[int64][]byte)
	for _, key := range events {
		ev, err := AllowDamaged(p.store.EventByKey(ctx, key))
		if surehook.CodeOf(err) == surehook.NotFound {
			continue
		}
		if err != nil {
			return nil, err
		}
		data[key] = ev.Data
		maxBytes -= len(ev.Data)
		if maxBytes <= 0 {
			break
		}
	}
	return data, nil
}
