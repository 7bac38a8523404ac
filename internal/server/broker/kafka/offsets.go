package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// noEpoch marks an offset whose leader epoch is unknown.
const noEpoch = -1

// pendingOffsets are the positions of this member's partitions that are not committed yet.
type pendingOffsets struct {
	mu      sync.Mutex
	offsets map[int32]kgo.EpochOffset   // of settled batches; only these may be committed
	read    []map[int32]kgo.EpochOffset // of each unsettled batch, oldest first
	starts  map[int32]gap               // of partitions that were assigned without an offset, until the next poll
}

func (p *pendingOffsets) addStart(partition int32, start gap) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.starts == nil {
		p.starts = map[int32]gap{}
	}
	p.starts[partition] = start
}

func (p *pendingOffsets) takeStarts() map[int32]gap {
	p.mu.Lock()
	defer p.mu.Unlock()
	starts := p.starts
	p.starts = nil
	return starts
}

// beginBatch adds an unsettled batch.
func (p *pendingOffsets) beginBatch() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.read = append(p.read, map[int32]kgo.EpochOffset{})
}

// set notes a position in the newest batch.
func (p *pendingOffsets) set(partition int32, next kgo.EpochOffset) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.read[len(p.read)-1][partition] = next
}

// dropBatch removes the newest batch, which has no messages. Its positions can be committed
// as soon as those before them can.
func (p *pendingOffsets) dropBatch() {
	p.mu.Lock()
	defer p.mu.Unlock()
	newest := len(p.read) - 1
	previous := p.offsets
	if newest > 0 {
		previous = p.read[newest-1]
	}
	maps.Copy(previous, p.read[newest])
	p.read = p.read[:newest]
}

// settleBatch lets the positions of the oldest batch be committed.
func (p *pendingOffsets) settleBatch() {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.Copy(p.offsets, p.read[0])
	p.read = slices.Delete(p.read, 0, 1)
}

// position returns how far a partition has been read, if that is not committed yet.
func (p *pendingOffsets) position(partition int32) (kgo.EpochOffset, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, batch := range slices.Backward(p.read) {
		if next, ok := batch[partition]; ok {
			return next, true
		}
	}
	next, ok := p.offsets[partition]
	return next, ok
}

func (p *pendingOffsets) forget(partitions []int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, partition := range partitions {
		delete(p.offsets, partition)
		delete(p.starts, partition)
		for _, batch := range p.read {
			delete(batch, partition)
		}
	}
}

func (p *pendingOffsets) snapshot() map[int32]kgo.EpochOffset {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.offsets)
}

func (p *pendingOffsets) clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.offsets)
}

// isRebalance reports whether an error only means that the group's members have changed.
func isRebalance(err error) bool {
	return errors.Is(err, kerr.RebalanceInProgress) || errors.Is(err, kerr.IllegalGeneration) || errors.Is(err, kerr.UnknownMemberID)
}

// allowRebalance lets a waiting rebalance proceed, unless a batch is unsettled.
func (c *consumer) allowRebalance() {
	if len(c.unsettled) == 0 {
		c.rebalancing.Store(false)
		c.member.AllowRebalance()
	}
}

// commitPending commits the pending offsets and then allows a rebalance. If a rebalance
// refuses the commit, Next repeats it for the partitions that this member keeps. The new
// owner of the others reads duplicates.
func (c *consumer) commitPending(ctx context.Context) error {
	defer c.allowRebalance()
	offsets := c.pending.snapshot()
	if len(offsets) == 0 || c.withheld {
		return nil
	}
	err := c.commit(ctx, offsets)
	if isRebalance(err) {
		return nil
	}
	if err != nil {
		return err
	}
	c.pending.clear()
	return nil
}

func (c *consumer) commit(ctx context.Context, offsets map[int32]kgo.EpochOffset) error {
	var failure error
	c.member.CommitOffsetsSync(ctx, map[string]map[int32]kgo.EpochOffset{c.cfg.Topic: offsets},
		func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, response *kmsg.OffsetCommitResponse, err error) {
			failure = err
			if err == nil {
				failure = commitError(response)
			}
		})
	if failure != nil {
		return withReason(fmt.Errorf("committing the offsets of group %q: %w", c.cfg.Group, failure))
	}
	return nil
}

func commitError(response *kmsg.OffsetCommitResponse) error {
	for _, topic := range response.Topics {
		for _, partition := range topic.Partitions {
			if err := kerr.ErrorForCode(partition.ErrorCode); err != nil {
				return err
			}
		}
	}
	return nil
}

// list returns one offset for each partition of the topic.
func (c *consumer) list(ctx context.Context, request func(context.Context, ...string) (kadm.ListedOffsets, error)) (map[int32]int64, error) {
	listed, err := request(ctx, c.cfg.Topic)
	if err == nil {
		err = listed.Error()
	}
	if err != nil {
		return nil, c.topicError(err)
	}
	offsets := map[int32]int64{}
	for partition, o := range listed[c.cfg.Topic] {
		offsets[partition] = o.Offset
	}
	return offsets, nil
}

// committed returns the group's offsets, for the partitions that have one.
func (c *consumer) committed(ctx context.Context) (map[int32]int64, error) {
	fetched, err := c.admin.FetchOffsets(ctx, c.cfg.Group)
	if errors.Is(err, kerr.GroupIDNotFound) {
		return nil, nil
	}
	if err == nil {
		err = fetched.Error()
	}
	if err != nil {
		return nil, withReason(fmt.Errorf("reading the offsets of group %q: %w", c.cfg.Group, err))
	}
	offsets := map[int32]int64{}
	for partition, o := range fetched[c.cfg.Topic] {
		if o.At >= 0 {
			offsets[partition] = o.At
		}
	}
	return offsets, nil
}
