// Package kafka consumes a Kafka topic as a member of a consumer group.
package kafka

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/surehook/surehook/internal/server/broker"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/source"
)

const (
	// sessionTimeout is how long a killed node keeps its partitions. Brokers allow no less by default.
	sessionTimeout = 6 * time.Second
	// rebalanceTimeout is how long a node that cannot store its batch delays a rebalance.
	rebalanceTimeout = 10 * time.Second
	heartbeatEvery   = time.Second
	metadataEvery    = 30 * time.Second
	retryTimeout     = 5 * time.Second
	lookupTimeout    = 15 * time.Second
	closeTimeout     = 2 * time.Second
)

var errRecreated = errors.New("it was deleted and created again")

// subscription is the state of a source that outlives its connections.
type subscription struct {
	cfg    *source.Kafka
	intake *sources.Intake // stores the bookmark

	mu        sync.Mutex
	lastGap   string // describes the latest records that could not be read
	unwritten int    // dead letters
	lastWrite error  // why the latest of them was not written
}

type consumer struct {
	*subscription
	// The member only reads and commits. Inspection and dead letters use the second
	// client, so that they do not wait behind a rebalance.
	member  *kgo.Client
	client  *kgo.Client
	admin   *kadm.Client
	abandon context.CancelFunc // ends the requests of both clients

	budget      *decompressionBudget
	pending     pendingOffsets
	withheld    bool            // pending is not committed, so that a corrected source reads refused records again
	unsettled   [][]*kgo.Record // of each batch, oldest first; nil for a gap
	batchBytes  int             // of the newest batch's keys and values
	rebalancing atomic.Bool     // a rebalance waits for the unsettled batches

	topic      topicInfo    // as the member knows it
	bookmark   bookmark     // guarded by mu
	partitions atomic.Int64 // as last inspected
	recreated  atomic.Bool

	deadLettersResume time.Time
}

// Opener returns the function that joins a consumer group.
func Opener(cfg *source.Kafka, intake *sources.Intake) broker.Open {
	s := &subscription{cfg: cfg, intake: intake}
	return func(ctx context.Context) (broker.Consumer, error) {
		c := &consumer{subscription: s, pending: pendingOffsets{offsets: map[int32]kgo.EpochOffset{}}}
		if err := c.connect(ctx); err != nil {
			c.Close()
			return nil, err
		}
		return c, nil
	}
}

func (c *consumer) connect(ctx context.Context) error {
	lifetime, abandon := context.WithCancel(context.WithoutCancel(ctx))
	c.abandon = abandon
	var err error
	c.client, err = c.newClient(lifetime,
		kgo.RetryTimeout(retryTimeout),
		kgo.MaxDecompressBatchBytes(maxBatchBytes),
		kgo.DisableIdempotentWrite(), // a redelivery repeats a dead letter anyway
		kgo.ProducerLinger(0),
		kgo.ProducerBatchMaxBytes(maxBatchBytes), // the topic's own limit decides
	)
	if err != nil {
		return err
	}
	c.admin = kadm.NewClient(c.client)
	if err := c.restoreBookmark(ctx); err != nil {
		return err
	}
	// The library offers its size-limited decompressor only as a client's option value.
	limited, ok := c.client.OptValue(kgo.WithDecompressor).(kgo.Decompressor)
	if !ok {
		return errors.New("the Kafka client has no decompressor")
	}
	c.budget = &decompressionBudget{decompressor: limited}
	c.member, err = c.newClient(lifetime, c.memberOptions()...)
	return err
}

func (c *consumer) newClient(lifetime context.Context, options ...kgo.Opt) (*kgo.Client, error) {
	options = append(options, kgo.WithContext(lifetime), kgo.SeedBrokers(c.cfg.Brokers...), kgo.ClientID("surehook"), kgo.DisableClientMetrics())
	if c.cfg.TLS != nil {
		options = append(options, kgo.DialTLSConfig(c.cfg.TLS))
	}
	if c.cfg.SASL != nil {
		login, err := mechanism(c.cfg.SASL)
		if err != nil {
			return nil, err
		}
		options = append(options, kgo.SASL(login))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return nil, fmt.Errorf("configuring the Kafka client: %w", err)
	}
	return client, nil
}

func mechanism(login *source.SASL) (sasl.Mechanism, error) {
	switch login.Mechanism {
	case "plain":
		return plain.Auth{User: login.Username, Pass: string(login.Password)}.AsMechanism(), nil
	case "scram-sha-256":
		return scram.Auth{User: login.Username, Pass: string(login.Password)}.AsSha256Mechanism(), nil
	case "scram-sha-512":
		return scram.Auth{User: login.Username, Pass: string(login.Password)}.AsSha512Mechanism(), nil
	}
	return nil, fmt.Errorf("unknown SASL mechanism %q", login.Mechanism)
}

func (c *consumer) memberOptions() []kgo.Opt {
	forget := func(_ context.Context, _ *kgo.Client, lost map[string][]int32) { c.pending.forget(lost[c.cfg.Topic]) }
	return []kgo.Opt{
		kgo.ConsumerGroup(c.cfg.Group),
		kgo.ConsumeTopics(c.cfg.Topic),
		kgo.SessionTimeout(sessionTimeout),
		kgo.RebalanceTimeout(rebalanceTimeout),
		kgo.HeartbeatInterval(heartbeatEvery),
		kgo.MetadataMaxAge(metadataEvery),
		kgo.DisableAutoCommit(),
		kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsCallbackBlocked(func(context.Context, *kgo.Client) { c.rebalancing.Store(true) }),
		kgo.OnPartitionsRevoked(forget),
		kgo.OnPartitionsLost(forget),
		kgo.AdjustFetchOffsetsFn(c.resumeUncommitted),
		// An offset out of range is reported to Next. Without a start offset, the library
		// would also start at the reset offset, and NoResetOffset is the partition's end.
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords(), // the lag reaches zero only if transaction markers are committed
		kgo.FetchMaxWait(fetchWait),
		kgo.FetchMaxBytes(fetchBytes),
		kgo.FetchMaxPartitionBytes(fetchBytes / 4), // so that every writer gets a partition
		kgo.WithDecompressor(c.budget),
	}
}

// Inspect reports the lag of the whole group.
func (c *consumer) Inspect(ctx context.Context) (broker.Report, error) {
	// The order matters. The bookmark must not get an older topic's offsets, and an
	// offset beyond the end must mean that the log was truncated.
	if err := c.checkTopic(ctx); err != nil {
		return broker.Report{}, err
	}
	committed, err := c.committed(ctx)
	if err != nil {
		return broker.Report{}, err
	}
	starts, err := c.list(ctx, c.admin.ListStartOffsets)
	if err != nil {
		return broker.Report{}, err
	}
	ends, err := c.list(ctx, c.admin.ListEndOffsets)
	if err != nil {
		return broker.Report{}, err
	}
	c.advanceBookmark(ctx, committed)
	var lag int64
	for partition, end := range ends {
		next, ok := committed[partition]
		if !ok {
			next = c.resume(partition, starts[partition]).resume
		}
		if next > end { // the partition is read again from its start
			next = 0
		}
		lag += end - max(next, starts[partition])
	}
	return broker.Report{Lag: lag, Warning: c.warning(ctx)}, nil
}

func (c *consumer) topicError(err error) error {
	return withReason(fmt.Errorf("reading Kafka topic %q: %w", c.cfg.Topic, err))
}

// withReason classifies an error from Kafka.
func withReason(err error) error {
	switch {
	case errors.Is(err, kerr.SaslAuthenticationFailed), errors.Is(err, kerr.UnsupportedSaslMechanism):
		return source.WithReason(source.ReasonCredentials, err)
	case errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.GroupAuthorizationFailed):
		return source.WithReason(source.ReasonPermission, err)
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return source.WithReason(source.ReasonNotFound, err)
	}
	return err
}

// noteGap shows records that could not be read as the source's warning.
func (s *subscription) noteGap(description string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastGap = description
}

func (c *consumer) warning(ctx context.Context) string {
	var warnings []string
	if err := c.checkDeadLetterTopic(ctx); err != nil {
		warnings = append(warnings, fmt.Sprintf("bad messages are only listed as refusals: %v", err))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.unwritten > 0 {
		warnings = append(warnings, fmt.Sprintf("bad messages that were not written to topic %q: %d (%v)", c.cfg.DeadLetterTopic, c.unwritten, c.lastWrite))
	}
	if c.lastGap != "" {
		warnings = append(warnings, c.lastGap)
	}
	return strings.Join(warnings, "; ")
}

// Close leaves the group, so that other nodes take over at once.
func (c *consumer) Close() {
	defer c.abandon()
	defer time.AfterFunc(closeTimeout, c.abandon).Stop()
	if c.member != nil {
		c.member.CloseAllowingRebalance()
	}
	if c.client != nil {
		c.client.Close()
	}
}
