package kafka

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/surehook/surehook/internal/source"
)

// saveTimeout keeps a failing store from delaying the report of the lag.
const saveTimeout = 2 * time.Second

// bookmark is Surehook's copy of a group's offsets. Kafka deletes the offsets of an idle
// group and of a deleted topic. Without the copy, such a group would look new, and
// would skip the records that are waiting or send the topic's history again.
//
// Committed offsets take precedence. The copy is never ahead of the records that were
// read, so an old copy causes only duplicates.
type bookmark struct {
	TopicID string          `json:"topic_id"` // empty if the topic did not exist
	Offsets map[int32]int64 `json:"offsets"`  // a partition that is absent was added later
}

// bookmarkName returns the name of a subscription's bookmark in the store. It must never change.
func bookmarkName(cfg *source.Kafka) string {
	digest := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", slices.Sorted(slices.Values(cfg.Brokers)), cfg.Topic, cfg.Group))
	return "kafka_" + hex.EncodeToString(digest[:16])
}

// loadBookmark returns nil for a subscription that has never connected.
func (s *subscription) loadBookmark(ctx context.Context) (*bookmark, error) {
	var b *bookmark
	value, err := s.intake.SourceBookmark(ctx, bookmarkName(s.cfg))
	if value != nil {
		err = json.Unmarshal(value, &b)
	}
	if err != nil {
		return nil, source.WithReason(source.ReasonStore, fmt.Errorf("reading the stored offsets of group %q: %w", s.cfg.Group, err))
	}
	return b, nil
}

func (s *subscription) saveBookmark(ctx context.Context, b bookmark, overwrite bool) error {
	value, err := json.Marshal(b)
	if err == nil {
		err = s.intake.SaveSourceBookmark(ctx, bookmarkName(s.cfg), value, overwrite)
	}
	if err != nil {
		return source.WithReason(source.ReasonStore, fmt.Errorf("storing the offsets of group %q: %w", s.cfg.Group, err))
	}
	return nil
}

// topicInfo identifies a topic. A recreated topic has another ID, from Kafka 2.8 on.
type topicInfo struct {
	id         string
	partitions int
}

// describeTopic asks the broker. That also renews the cache from which the admin client
// lists partitions, which can be five seconds old.
func (c *consumer) describeTopic(ctx context.Context) (topicInfo, error) {
	topic := kmsg.NewMetadataRequestTopic()
	topic.Topic = &c.cfg.Topic
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(ctx, c.client)
	if err != nil {
		return topicInfo{}, c.topicError(err)
	}
	if len(response.Topics) == 0 {
		return topicInfo{}, c.topicError(kerr.UnknownTopicOrPartition)
	}
	described := response.Topics[0]
	if err := kerr.ErrorForCode(described.ErrorCode); err != nil {
		return topicInfo{}, c.topicError(err)
	}
	return topicInfo{id: hex.EncodeToString(described.TopicID[:]), partitions: len(described.Partitions)}, nil
}

// restoreBookmark loads the bookmark, or creates it from the start setting.
func (c *consumer) restoreBookmark(ctx context.Context) error {
	var err error
	c.topic, err = c.describeTopic(ctx)
	if source.ReasonOf(err, source.ReasonBroker) == source.ReasonNotFound && c.cfg.Start != "" {
		// A topic that appears later holds only new records.
		if err := c.saveBookmark(ctx, bookmark{}, false); err != nil {
			return err
		}
	}
	if err != nil {
		return err
	}
	// These are listed first. If the store then has no bookmark, no other node was running yet.
	first, err := c.firstOffsets(ctx)
	if err != nil {
		return err
	}
	stored, err := c.loadBookmark(ctx)
	if err != nil {
		return err
	}
	c.bookmark = bookmark{TopicID: c.topic.id, Offsets: map[int32]int64{}}
	switch {
	case stored == nil && first == nil:
		return source.WithReason(source.ReasonSetup, fmt.Errorf(`group %q has no position in topic %q, so the source needs the field start: `+
			`add "start: latest" to read only new records, or "start: earliest" to send the topic's whole history, and restart`, c.cfg.Group, c.cfg.Topic))
	case stored == nil:
		c.bookmark.Offsets = first
	case stored.TopicID == c.topic.id:
		maps.Copy(c.bookmark.Offsets, stored.Offsets)
		return nil
	case stored.TopicID != "":
		c.noteGap("the topic was deleted and created again; records that the old topic still held were not read")
	}
	return c.saveBookmark(ctx, c.bookmark, true)
}

// firstOffsets returns where a subscription without a bookmark starts. It returns nil if
// neither the group's offsets nor the start setting decide that.
func (c *consumer) firstOffsets(ctx context.Context) (map[int32]int64, error) {
	ends, err := c.list(ctx, c.admin.ListCommittedOffsets)
	if err != nil {
		return nil, err
	}
	committed, err := c.committed(ctx)
	if err != nil {
		return nil, err
	}
	if len(committed) == 0 && c.cfg.Start == "" {
		return nil, nil
	}
	if len(committed) == 0 && c.cfg.Start == source.StartLatest {
		return ends, nil
	}
	starts, err := c.list(ctx, c.admin.ListStartOffsets)
	if err != nil {
		return nil, err
	}
	maps.Copy(starts, committed)
	return starts, nil
}

// advanceBookmark copies committed offsets. If the store fails, the next call tries again.
func (c *consumer) advanceBookmark(ctx context.Context, committed map[int32]int64) {
	old := c.currentBookmark()
	next := bookmark{TopicID: old.TopicID, Offsets: maps.Clone(old.Offsets)}
	maps.Copy(next.Offsets, committed)
	if maps.Equal(next.Offsets, old.Offsets) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	if err := c.saveBookmark(ctx, next, true); err != nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bookmark = next
}

// currentBookmark returns a bookmark that must not be changed.
func (c *consumer) currentBookmark() bookmark {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bookmark
}

// resume returns where to read a partition that has no committed offset, given its oldest
// record. The gap is empty unless Kafka has deleted records beyond the bookmark.
func (c *consumer) resume(partition int32, oldest int64) gap {
	marked := c.currentBookmark().Offsets[partition]
	if marked < oldest {
		return gap{from: marked, resume: oldest,
			reason: fmt.Sprintf("Kafka deleted offsets %d to %d, and the group has no offset to show that they were read", marked, oldest-1)}
	}
	return gap{from: marked, resume: marked}
}

// resumeUncommitted sets the offsets of newly assigned partitions that have no committed one.
func (c *consumer) resumeUncommitted(ctx context.Context, assigned map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	var uncommitted []int32
	for partition, offset := range assigned[c.cfg.Topic] {
		if offset.EpochOffset().Offset < 0 {
			uncommitted = append(uncommitted, partition)
		}
	}
	if len(uncommitted) == 0 {
		return assigned, nil
	}
	if err := c.checkTopic(ctx); err != nil {
		return nil, err
	}
	starts, err := c.list(ctx, c.admin.ListStartOffsets)
	if err != nil {
		return nil, err
	}
	for _, partition := range uncommitted {
		start := c.resume(partition, starts[partition])
		assigned[c.cfg.Topic][partition] = kgo.NewOffset().At(start.resume)
		c.pending.addStart(partition, start)
	}
	return assigned, nil
}

// checkTopic fails if the topic was recreated, and has the member look for added partitions.
func (c *consumer) checkTopic(ctx context.Context) error {
	topic, err := c.describeTopic(ctx)
	if err != nil {
		return err
	}
	if topic.id != c.topic.id {
		c.recreated.Store(true)
		return c.topicError(errRecreated)
	}
	c.partitions.Store(int64(topic.partitions))
	return nil
}
