// Package kafka consumes a Kafka topic as a member of a consumer group.
package kafka

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/surehook/surehook/internal/server/broker"
	"github.com/surehook/surehook/internal/source"
)

const (
	// sessionTimeout is how long a killed node keeps its partitions. Brokers allow no less by default.
	sessionTimeout = 6 * time.Second
	// rebalanceTimeout is how long a node that cannot store its batch delays a rebalance.
	rebalanceTimeout = 10 * time.Second
	heartbeatEvery   = time.Second
	metadataEvery    = 30 * time.Second // finds new partitions
	retryTimeout     = 5 * time.Second
	lookupTimeout    = 15 * time.Second
	closeTimeout     = 2 * time.Second
)

// subscription is the state of a source that outlives its connections.
type subscription struct {
	cfg *source.Kafka
	// fromEarliest is where a group without offsets starts. It becomes true after the first
	// look at the topic, because a topic that appears later holds only new records.
	fromEarliest bool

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
	ready   chan struct{}      // closed when member is set, which its callbacks may precede
	abandon context.CancelFunc // ends the requests of both clients

	budget  *decompressionBudget
	initial map[int32]kadm.Offset // starting offsets that must be committed after joining
	pending pendingOffsets
	records []*kgo.Record // of the last batch; nil for a gap

	deadLettersResume time.Time
}

// Opener returns the function that joins a consumer group.
func Opener(cfg *source.Kafka) broker.Open {
	s := &subscription{cfg: cfg, fromEarliest: cfg.FromEarliest}
	return func(ctx context.Context) (broker.Consumer, error) {
		c := &consumer{subscription: s, ready: make(chan struct{})}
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
	if err := c.saveStart(ctx); err != nil {
		return err
	}
	// The library offers its size-limited decompressor only as a client's option value.
	limited, ok := c.client.OptValue(kgo.WithDecompressor).(kgo.Decompressor)
	if !ok {
		return errors.New("the Kafka client has no decompressor")
	}
	c.budget = &decompressionBudget{decompressor: limited}
	c.member, err = c.newClient(lifetime, c.memberOptions()...)
	close(c.ready)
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
		kgo.OnPartitionsRevoked(forget),
		kgo.OnPartitionsLost(forget),
		kgo.AdjustFetchOffsetsFn(c.saveStartAsMember),
		// A partition that was added after the first start is read from its beginning,
		// and an offset out of range is reported to Next.
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords(), // the lag reaches zero only if transaction markers are committed
		kgo.FetchMaxWait(fetchWait),
		kgo.FetchMaxBytes(fetchBytes),
		kgo.FetchMaxPartitionBytes(fetchBytes / 4), // so that every writer gets a partition
		kgo.WithDecompressor(c.budget),
	}
}

// Inspect reports the lag of the whole group, up to the first open transaction.
func (c *consumer) Inspect(ctx context.Context) (broker.Report, error) {
	starts, err := c.list(ctx, c.admin.ListStartOffsets)
	if err != nil {
		return broker.Report{}, err
	}
	ends, err := c.list(ctx, c.admin.ListCommittedOffsets)
	if err != nil {
		return broker.Report{}, err
	}
	committed, err := c.committed(ctx)
	if err != nil {
		return broker.Report{}, err
	}
	var lag int64
	for partition, end := range ends {
		lag += max(end.At-max(committed[partition].At, starts[partition].At), 0)
	}
	return broker.Report{Lag: lag, Warning: c.warning(ctx)}, nil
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
