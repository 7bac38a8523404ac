package kafka

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/surehook/surehook/internal/server/broker"
)

const (
	maxRecords = 8000 // in a batch
	fetchWait  = 500 * time.Millisecond
	// pollTimeout is how long a commit that a rebalance refused waits on an idle topic.
	pollTimeout = time.Second
)

var _ broker.AheadReader = (*consumer)(nil)

// Next blocks rebalances until its batch is settled. If that takes too long, the group
// continues without this member, which joins again afterwards.
func (c *consumer) Next(ctx context.Context) ([]broker.Message, error) {
	batch, err := c.read(ctx, ctx)
	if err == nil && len(batch) == 0 {
		return nil, c.commitPending(ctx)
	}
	return batch, err
}

// ReadAhead reads nothing while a rebalance waits, or while an oversized batch is in memory.
func (c *consumer) ReadAhead(ctx, stored context.Context) ([]broker.Message, error) {
	if c.rebalancing.Load() || c.batchBytes > 2*budgetBytes {
		return nil, nil
	}
	return c.read(ctx, stored)
}

// poll waits for records until ctx or wait is done, and at most for pollTimeout.
func (c *consumer) poll(ctx, wait context.Context) kgo.Fetches {
	polling, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	defer context.AfterFunc(wait, cancel)()
	fetches := c.member.PollRecords(polling, maxRecords)
	if polling.Err() != nil && fetches.NumRecords() == 0 && errors.Is(fetches.Err0(), polling.Err()) {
		return nil // an empty poll frees nothing
	}
	c.budget.reset(c.member.BufferedFetchBytes())
	return fetches
}

// read returns the next batch. Unless that is empty, it stays unsettled until Settle.
func (c *consumer) read(ctx, wait context.Context) ([]broker.Message, error) {
	if err := c.followTopic(); err != nil {
		return nil, err
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	fetches := c.poll(ctx, wait)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}

	c.pending.beginBatch()
	c.batchBytes = 0
	batch := make([]broker.Message, 0, fetches.NumRecords())
	records := make([]*kgo.Record, 0, cap(batch))
	for partition, start := range c.pending.takeStarts() {
		c.pending.set(partition, kgo.EpochOffset{Epoch: noEpoch, Offset: start.resume})
		if start.from < start.resume {
			batch = append(batch, c.refuseGap(partition, &start))
			records = append(records, nil)
		}
	}
	for r := range fetches.RecordsAll() {
		c.pending.set(r.Partition, kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset + 1})
		if !r.Attrs.IsControl() {
			batch = append(batch, c.message(r))
			records = append(records, r)
			c.batchBytes += len(r.Key) + len(r.Value)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	for _, failure := range fetches.Errors() {
		g, err := c.interpret(ctx, failure)
		if err != nil {
			return nil, err // this batch's positions are never settled
		}
		if g != nil {
			batch = append(batch, c.skip(failure.Partition, g))
			records = append(records, nil)
		}
	}
	if len(batch) == 0 {
		c.pending.dropBatch()
		return nil, nil
	}
	c.unsettled = append(c.unsettled, records)
	return batch, nil
}

// followTopic acts on the changes that Inspect has seen. The library never follows a
// recreated topic, and by itself finds added partitions only after metadataEvery.
func (c *consumer) followTopic() error {
	if c.recreated.Load() {
		return c.topicError(errRecreated)
	}
	if partitions := int(c.partitions.Load()); partitions > c.topic.partitions {
		c.topic.partitions = partitions
		c.member.ForceMetadataRefresh()
	}
	return nil
}

// Settle keeps records by reading on without committing, because a commit covers all earlier offsets.
func (c *consumer) Settle(ctx context.Context, batch []broker.Message, keep broker.Keep) error {
	for i, r := range c.unsettled[0] {
		if r != nil && batch[i].Refusal != nil && !batch[i].Copied {
			c.withheld = true
		}
	}
	if keep == broker.KeepNone {
		c.withheld = false
	}
	c.unsettled = slices.Delete(c.unsettled, 0, 1)
	c.pending.settleBatch()
	return c.commitPending(ctx)
}

func (c *consumer) position(partition int32, offset int64) string {
	return c.cfg.Topic + "/" + strconv.Itoa(int(partition)) + "/" + strconv.FormatInt(offset, 10)
}

func (c *consumer) message(r *kgo.Record) broker.Message {
	m := broker.Message{Position: c.position(r.Partition, r.Offset), Partition: r.Partition, Time: r.Timestamp, Key: r.Key, Body: r.Value}
	// A recreated topic repeats positions, and a producer may repeat times. Event IDs
	// derive from the identity, so its format must never change.
	checksum := crc32.Update(crc32.ChecksumIEEE(r.Key), crc32.IEEETable, r.Value)
	checksumHex := hex.EncodeToString(binary.BigEndian.AppendUint32(nil, checksum))
	m.Identity = m.Position + "/" + strconv.FormatInt(r.Timestamp.UnixMilli(), 10) + "/" + checksumHex
	if len(r.Headers) > 0 {
		m.Headers = make(map[string]string, len(r.Headers))
	}
	for _, h := range r.Headers {
		m.Headers[h.Key] = string(h.Value)
	}
	return m
}

// gap is a part of a partition that cannot be read.
type gap struct {
	from   int64
	resume int64
	reason string
}

// interpret returns the gap that a fetch error describes, nothing if the client recovers
// by itself, or an error if the consumer must reconnect.
func (c *consumer) interpret(ctx context.Context, failure kgo.FetchError) (*gap, error) {
	if large, ok := errors.AsType[*kgo.ErrDecompressTooLarge](failure.Err); ok {
		return &gap{from: large.Offset, resume: large.NextOffset,
			reason: fmt.Sprintf("offsets %d to %d were skipped, because their batch decompresses to more than %d MiB", large.Offset, large.NextOffset-1, maxBatchBytes>>20)}, nil
	}
	if loss, ok := errors.AsType[*kgo.ErrDataLoss](failure.Err); ok {
		return truncated(loss.ConsumedTo, loss.ResetTo), nil
	}
	switch err := failure.Err; {
	case errors.Is(err, kerr.OffsetOutOfRange):
		return c.outOfRange(ctx, failure.Partition)
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, errBudgetSpent), isRebalance(err):
		return nil, nil
	}
	return nil, withReason(fmt.Errorf("consuming Kafka topic %q in group %q: %w", c.cfg.Topic, c.cfg.Group, failure.Err))
}

// outOfRange resumes at the oldest record, whatever the start setting, so that no record
// that still exists is skipped.
func (c *consumer) outOfRange(ctx context.Context, partition int32) (*gap, error) {
	starts, err := c.list(ctx, c.admin.ListStartOffsets)
	if err != nil {
		return nil, err
	}
	committed, err := c.committed(ctx)
	if err != nil {
		return nil, err
	}
	from := committed[partition]
	if pending, ok := c.pending.position(partition); ok {
		from = pending.Offset
	}
	start := starts[partition]
	if from >= start {
		return truncated(from, start), nil
	}
	return &gap{from: from, resume: start, reason: fmt.Sprintf("Kafka deleted offsets %d to %d before they were read", from, start-1)}, nil
}

func truncated(from, resume int64) *gap {
	return &gap{from: from, resume: resume, reason: fmt.Sprintf("Kafka's log no longer reaches offset %d; reading again from offset %d", from, resume)}
}

// skip moves past a gap, and returns its refusal.
func (c *consumer) skip(partition int32, g *gap) broker.Message {
	next := kgo.EpochOffset{Epoch: noEpoch, Offset: g.resume}
	c.member.SetOffsets(map[string]map[int32]kgo.EpochOffset{c.cfg.Topic: {partition: next}})
	c.pending.set(partition, next)
	return c.refuseGap(partition, g)
}

// refuseGap returns a refused message, so that a gap is in the operator's list before
// the offset behind it is committed.
func (c *consumer) refuseGap(partition int32, g *gap) broker.Message {
	c.noteGap(fmt.Sprintf("partition %d: %s", partition, g.reason))
	return broker.Message{Position: c.position(partition, g.from), Refusal: errors.New(g.reason)}
}
