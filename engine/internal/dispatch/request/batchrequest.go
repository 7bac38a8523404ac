package request

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
	"slices"
	"strconv"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/wire"
)

// flagBatch marks a request record that ends with a batchName. Its checksum is that of
// the event's usual body, so it says nothing about the other events.
const flagBatch = 1 << 6

// batchName identifies a batch: a digest of its events, and then their number.
type batchName [digestSize + 2]byte

const digestSize = 16

func (n *batchName) id() string { return surehook.BatchIDPrefix + hex.EncodeToString(n[:digestSize]) }
func (n *batchName) size() int  { return int(binary.BigEndian.Uint16(n[digestSize:])) }

// CopyResult completes the attempt of a later element from the attempt of the first one.
func (b *BatchBody) CopyResult(a, first *surehook.Attempt, index int) {
	a.CreatedAt = first.CreatedAt
	a.Duration = first.Duration
	a.Phases = first.Phases
	a.Code = first.Code
	a.HTTPStatus = first.HTTPStatus
	a.Error = first.Error
	if first.RequestRecord != nil {
		a.RequestRecord = b.record(index)
	}
}

// record returns the request record of an element.
func (b *BatchBody) record(index int) []byte {
	record := slices.Concat(b.records[index], b.name[:])
	record[crc32.Size] |= flagBatch
	return record
}

// cutBatchName splits a request record. The name is nil unless the request was a batch.
func cutBatchName(record []byte) ([]byte, *batchName) {
	end := len(record) - len(batchName{})
	if end <= crc32.Size || record[crc32.Size]&flagBatch == 0 {
		return record, nil
	}
	return record[:end], (*batchName)(record[end:])
}

// batchOfOne returns a batch with one event and its usual body.
func (r *Route) batchOfOne(ev *surehook.Event, body []byte) *BatchBody {
	b := &BatchBody{}
	b.add(r, ev, body)
	b.Finish()
	return b
}

// Alone returns the request body of an event that is sent by itself, given its usual body.
func Alone(e *surehook.Endpoint, ev *surehook.Event, body []byte) []byte {
	if !e.Batch.Enabled() || body == nil {
		return body
	}
	return describe(e).batchOfOne(ev, body).array
}

// batchFields lists the header fields of a batch, which has none that describe an event.
func (r *Route) batchFields(name *batchName, a *surehook.Attempt, body []byte) ([]egress.Field, wire.Signatures) {
	h, signatures := r.builder.Build(&wire.Request{ID: name.id(), Time: a.CreatedAt, Test: r.test, Body: body}, r.keys)
	for i := range h {
		if h[i].Name == "Content-Type" && h[i].Value == wire.CloudEventType {
			h[i].Value = "application/json"
			if r.sendsCloudEvents() {
				h[i].Value = wire.CloudEventBatchType
			}
		}
	}
	return append(h, egress.Field{Name: surehook.BatchSizeHeader, Value: strconv.Itoa(name.size())}), signatures
}

// requestBatch sends a batch. a is the attempt of its first event.
func (s *Sender) requestBatch(ctx context.Context, r *Route, a *surehook.Attempt, params Params) egress.Result {
	b := params.Batch
	h, signatures := r.batchFields(&b.name, a, b.array)
	a.RequestRecord = b.record(0)
	res := s.exchange(ctx, r, a, r.newRequest(h, b.array, params))
	a.Code = res.Code
	if b.Len() == 1 {
		r.recordResponse(a, &res, signatures)
		return res
	}
	// The response could quote any of the events, and no attempt may keep another event's data.
	res.Err = attemptlog.ErrorWithoutTarget(&surehook.Attempt{Code: res.Code, HTTPStatus: res.Status, Error: res.Err})
	return res
}

// describeBatch turns the rebuilt request of an event into its part of a batch.
func (r *Route) describeBatch(sent *surehook.SentRequest, name *batchName, ev *surehook.Event, a *surehook.Attempt) {
	alone := r.batchOfOne(ev, sent.Body)
	if sent.Body != nil {
		sent.Body = alone.array
	}
	sent.BatchSize = name.size()
	sent.SingleID = alone.name.id()
	sent.Headers = nil
	header, _ := r.batchFields(name, a, nil)
	for _, f := range header {
		sent.Headers = append(sent.Headers, surehook.Header(f))
	}
}
