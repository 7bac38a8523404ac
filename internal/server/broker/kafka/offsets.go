package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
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
	offsets map[int32]kgo.EpochOffset
}

func (p *pendingOffsets) set(partition int32, next kgo.EpochOffset) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.offsets == nil {
		p.offsets = map[int32]kgo.EpochOffset{}
	}
	p.offsets[partition] = next
}

func (p *pendingOffsets) forget(partitions []int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, partition := range partitions {
		delete(p.offsets, partition)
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

// commitPending commits the pending offsets and lets a waiting rebalance proceed. If a
// rebalance refuses the commit, Next repeats it for the partitions that this member
// keeps. The new owner of the others reads duplicates.
func (c *consumer) commitPending(ctx context.Context) error {
	defer c.member.AllowRebalance()
	offsets := c.pending.snapshot()
	if len(offsets) == 0 {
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
		return fmt.Errorf("committing the offsets of group %q: %w", c.cfg.Group, failure)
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
func (c *consumer) list(ctx context.Context, request func(context.Context, ...string) (kadm.ListedOffsets, error)) (map[int32]kadm.Offset, error) {
	listed, err := request(ctx, c.cfg.Topic)
	if err == nil {
		err = listed.Error()
	}
	if err != nil {
		return nil, fmt.Errorf("reading Kafka topic %q: %w", c.cfg.Topic, err)
	}
	offsets := map[int32]kadm.Offset{}
	for partition, o := range listed[c.cfg.Topic] {
		offsets[partition] = kadm.Offset{Topic: c.cfg.Topic, Partition: partition, At: o.Offset, LeaderEpoch: noEpoch}
	}
	return offsets, nil
}

// committed returns the group's offsets, for the partitions that have one.
func (c *consumer) committed(ctx context.Context) (map[int32]kadm.Offset, error) {
	fetched, err := c.admin.FetchOffsets(ctx, c.cfg.Group)
	if errors.Is(err, kerr.GroupIDNotFound) {
		return nil, nil
	}
	if err == nil {
		err = fetched.Error()
	}
	if err != nil {
		return nil, fmt.Errorf("reading the offsets of group %q: %w", c.cfg.Group, err)
	}
	offsets := fetched.Offsets()[c.cfg.Topic]
	maps.DeleteFunc(offsets, func(_ int32, o kadm.Offset) bool { return o.At < 0 })
	return offsets, nil
}

// saveStart commits the starting offsets of a group that has none. Otherwise a restart
// before the first commit would start at a later end, and lose the records in between.
func (c *consumer) saveStart(ctx context.Context) error {
	request := c.admin.ListCommittedOffsets
	if c.fromEarliest {
		request = c.admin.ListStartOffsets
	}
	starts, err := c.list(ctx, request)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		c.fromEarliest = true
	}
	if err != nil {
		return err
	}
	committed, err := c.committed(ctx)
	if err != nil {
		return err
	}
	if len(committed) > 0 {
		c.fromEarliest = true
		return nil
	}
	responses, err := c.admin.CommitOffsets(ctx, c.cfg.Group, kadm.Offsets{c.cfg.Topic: starts})
	if err == nil {
		err = responses.Error()
	}
	if isRebalance(err) { // a group that has members accepts commits only from them
		c.initial = starts
		return nil
	}
	if err != nil {
		return fmt.Errorf("committing the first offsets of group %q: %w", c.cfg.Group, err)
	}
	c.fromEarliest = true
	return nil
}

// saveStartAsMember finishes saveStart in a group that was active already, such as one
// that also reads another topic. It runs before assigned partitions are read.
func (c *consumer) saveStartAsMember(ctx context.Context, assigned map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	if c.initial == nil {
		return assigned, nil
	}
	starts, err := c.committed(ctx)
	if err != nil {
		return nil, err
	}
	if len(starts) == 0 {
		starts = c.initial
		offsets := map[int32]kgo.EpochOffset{}
		for partition, o := range starts {
			offsets[partition] = kgo.EpochOffset{Epoch: noEpoch, Offset: o.At}
		}
		<-c.ready
		if err := c.commit(ctx, offsets); err != nil {
			return nil, err
		}
	}
	for partition := range assigned[c.cfg.Topic] {
		if o, ok := starts[partition]; ok {
			assigned[c.cfg.Topic][partition] = kgo.NewOffset().At(o.At)
		}
	}
	c.initial = nil
	return assigned, nil
}
