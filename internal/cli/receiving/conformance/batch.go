package conformance

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook"
)

// batched is the standard scheme of an endpoint with batches, which never gets a
// request of another kind. The usual cases therefore send batches of one event.
func batched() scheme {
	single := standard()
	s := standard()
	s.extra = [][2]string{{"Content-Type", "application/json"}, {"User-Agent", "surehook-conformance"}, {surehook.BatchSizeHeader, "1"}}
	s.newID = func(now time.Time) string { return batchID(single.newID(now)) }
	s.body = func(id, data string) []byte {
		eventID := "evt_" + strings.TrimPrefix(id, surehook.BatchIDPrefix)
		return slices.Concat([]byte("["), single.body(eventID, data), []byte("]"))
	}
	s.cases = func() []testCase { return append(batchCases(), single.cases()...) }
	return s
}

func batchID(eventIDs ...string) string {
	digest := sha256.Sum256([]byte(strings.Join(eventIDs, " ")))
	return fmt.Sprintf("%s%x", surehook.BatchIDPrefix, digest[:16])
}

// batch is a valid batch of events with these IDs and the same data.
func (k *kit) batch(data string, ids ...string) message {
	single := standard()
	elements := make([]string, len(ids))
	for i, id := range ids {
		elements[i] = string(single.body(id, data))
	}
	body := "[" + strings.Join(elements, ",") + "]"
	return k.signed(k.signers[0], batchID(ids...), k.stamp(0), []byte(body)).with(surehook.BatchSizeHeader, strconv.Itoa(len(ids)))
}

func (k *kit) eventIDs(n int) []string {
	ids := make([]string, n)
	for i := range ids {
		ids[i] = "evt_" + newULID(k.now())
	}
	return ids
}

func batchCases() []testCase {
	const (
		data      = `{"n":1}`
		byEventID = doubled + ": deduplicate by each element's id, not by webhook-id"
	)
	return []testCase{
		{name: "batch", what: "a batch of three events", risk: "events after the first in a batch are lost", want: accept, effects: 3,
			steps: func(k *kit) []message { return []message{k.batch(data, k.eventIDs(3)...)} }},
		{name: "full batch", what: "a batch of 100 events and almost 1 MiB", risk: "every large batch is rejected and has to be split", want: accept, effects: 100,
			steps: func(k *kit) []message {
				return []message{k.batch(`"`+strings.Repeat("x", surehook.MaxBatchBytes/100-128)+`"`, k.eventIDs(100)...)}
			}},
		{name: "split batch", what: "a batch, and then each of its halves", risk: byEventID, want: again, effects: 4,
			steps: func(k *kit) []message {
				ids := k.eventIDs(4)
				return []message{k.batch(data, ids...), k.batch(data, ids[:2]...), k.batch(data, ids[2:]...)}
			}},
		{name: "overlapping batches", what: "a batch that starts with a duplicate and ends with a new event", risk: "a new event is dropped with a duplicate, or " + byEventID,
			want: again, effects: 3, steps: func(k *kit) []message {
				ids := k.eventIDs(3)
				return []message{k.batch(data, ids[:2]...), k.batch(data, ids[1:]...)}
			}},
	}
}
