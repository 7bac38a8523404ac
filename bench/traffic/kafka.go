package traffic

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/testkit/kafkaserver"
)

const (
	intakeRounds     = 3
	intakeBatch      = 1000 // events per request, the route's limit
	intakeTopic      = "bench"
	intakePartitions = 8
	intakeTimeout    = 30 * time.Minute
)

var kafkaScenario = scenario{name: "kafka", run: kafkaIntake, defaults: Params{Count: 100_000, Workers: 4}}

// intakeEvent is the body of a record, and an element of a batch request.
var intakeEvent = fmt.Sprintf(`{"type":"bench.event","tenant_id":"bench","data":{"pad":%q}}`, strings.Repeat("x", eventBytes-len(`{"pad":""}`)))

// intakeRuns collects the rounds of one way to publish.
type intakeRuns struct{ perSecond, cpu, megabytes []float64 }

// measure times the events after the first tenth. stored returns how many there are so far.
func (runs *intakeRuns) measure(ctx context.Context, r *rig, stored func() int) {
	reach := func(target int) (n int) {
		if !poll(ctx, intakeTimeout, func() bool {
			n = stored()
			return n >= target
		}) {
			r.fail(fmt.Errorf("%d of %d events were stored", n, target))
		}
		return n
	}
	first := reach(r.Params.Count / 10)
	start := time.Now()
	cpu := r.cpuMicros()
	events := float64(reach(r.Params.Count) - first)
	if events == 0 {
		fmt.Fprintln(r.env.progress, "the events were stored too quickly to be timed: raise --count")
		events = math.NaN()
	}
	runs.perSecond = append(runs.perSecond, events/time.Since(start).Seconds())
	runs.cpu = append(runs.cpu, (r.cpuMicros()-cpu)/events)
	runs.megabytes = append(runs.megabytes, r.peakMegabytes())
	if err := r.expectEvent(ctx); err != nil {
		r.fail(err)
	}
}

// kafkaIntake compares reading a full topic with POST /v1/events/batch, in alternating rounds.
func kafkaIntake(ctx context.Context, t *trial) (err error) {
	server, err := kafkaserver.Start(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, server.Close()) }()
	producer, err := server.Client(kgo.UnknownTopicRetries(-1), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return err
	}
	defer producer.Close()
	if err := fillTopic(ctx, producer, t.Params.Count); err != nil {
		return fmt.Errorf("filling the topic: %w", err)
	}
	var rest, kafka intakeRuns
	var ratios []float64
	for round := range intakeRounds {
		t.settings = nil
		if err := t.deploy(ctx, rest.postBatches); err != nil {
			return err
		}
		if err := kafka.consume(ctx, t, server.Addr, kadm.NewClient(producer), fmt.Sprintf("round-%d", round)); err != nil {
			return err
		}
		ratios = append(ratios, kafka.perSecond[round]/rest.perSecond[round])
	}
	t.record("rest_per_s", percentile(rest.perSecond, 50), noTarget)
	t.record("kafka_per_s", percentile(kafka.perSecond, 50), noTarget)
	t.record("ratio", percentile(ratios, 50), atLeast(0.8))
	t.record("lowest_ratio", slices.Min(ratios), noTarget)
	t.record("highest_ratio", slices.Max(ratios), noTarget)
	t.record("rest_cpu_us_per_event", percentile(rest.cpu, 50), noTarget)
	t.record("kafka_cpu_us_per_event", percentile(kafka.cpu, 50), noTarget)
	t.record("rest_peak_mb", slices.Max(rest.megabytes), noTarget)
	t.record("kafka_peak_mb", slices.Max(kafka.megabytes), atMost(250))
	return nil
}

func fillTopic(ctx context.Context, producer *kgo.Client, count int) error {
	if _, err := kadm.NewClient(producer).CreateTopic(ctx, intakePartitions, 1, nil, intakeTopic); err != nil {
		return err
	}
	value := []byte(intakeEvent)
	produced := kgo.AbortingFirstErrPromise(producer)
	for i := range count {
		producer.Produce(ctx, &kgo.Record{Topic: intakeTopic, Key: fmt.Append(nil, i), Value: value}, produced.Promise())
	}
	return produced.Err()
}

// consume reads the topic in a new group. The group's offsets count the stored events,
// because a node commits them after the store does.
func (runs *intakeRuns) consume(ctx context.Context, t *trial, addr string, admin *kadm.Client, group string) error {
	file := filepath.Join(t.env.dir, "sources.yaml")
	sources := fmt.Sprintf("sources:\n  - {name: bench, type: kafka, brokers: [%q], topic: %s, group: %s, start: earliest}\n", addr, intakeTopic, group)
	if err := os.WriteFile(file, []byte(sources), 0o600); err != nil {
		return err
	}
	t.settings = []string{"SUREHOOK_SOURCES=" + file}
	return t.deploy(ctx, func(ctx context.Context, r *rig) {
		runs.measure(ctx, r, func() (stored int) {
			sleep(ctx, 15*time.Millisecond)              // each request takes CPU time from the node
			offsets, _ := admin.FetchOffsets(ctx, group) // the group may not exist yet
			offsets.Each(func(o kadm.OffsetResponse) { stored += int(o.At) })
			return stored
		})
	})
}

// expectEvent checks that the rate was not one of refusals. All events are alike.
func (r *rig) expectEvent(ctx context.Context) error {
	c, err := client.New("http://"+r.nodes[0].addr, r.adminKey)
	if err != nil {
		return err
	}
	for _, err := range c.Events(ctx, client.EventFilter{}) {
		return err
	}
	return errors.New("no event was accepted")
}

func (runs *intakeRuns) postBatches(ctx context.Context, r *rig) {
	body := `{"events":[` + strings.Join(slices.Repeat([]string{intakeEvent}, intakeBatch), ",") + `]}`
	var taken, stored atomic.Int64
	var senders errgroup.Group
	for i := range r.Params.Workers {
		addr := r.nodes[i%len(r.nodes)].addr
		request := fmt.Appendf(nil, "POST /v1/events/batch HTTP/1.1\r\nHost: %s\r\nAuthorization: Bearer %s\r\n"+
			"Content-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", addr, r.adminKey, len(body), body)
		senders.Go(func() error {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
			if err != nil {
				return err
			}
			defer func() { _ = conn.Close() }() // every response has been read
			in := bufio.NewReader(conn)
			for taken.Add(intakeBatch)-intakeBatch < int64(r.Params.Count) {
				if err := roundTrip(conn, in, request); err != nil {
					return err
				}
				stored.Add(intakeBatch)
			}
			return nil
		})
	}
	go func() {
		if err := senders.Wait(); err != nil {
			r.fail(fmt.Errorf("publish: %w", err))
		}
	}()
	runs.measure(ctx, r, func() int { return int(stored.Load()) })
}
