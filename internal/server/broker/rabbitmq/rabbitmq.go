// Package rabbitmq consumes a RabbitMQ queue.
package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/surehook/surehook/internal/server/broker"
	"github.com/surehook/surehook/internal/source"
)

const (
	// prefetch bounds the messages in memory, including the batch that is being stored.
	prefetch     = 200
	closeTimeout = 2 * time.Second
	idleAfter    = time.Second // Next then returns an empty batch
)

var errStream = source.WithReason(source.ReasonQueueType,
	errors.New("it is a stream, whose messages would be missed while the source is disconnected; use a classic or quorum queue"))

type consumer struct {
	queue      string
	socket     net.Conn
	conn       *amqp.Connection
	channel    *amqp.Channel
	closed     chan *amqp.Error
	deliveries <-chan amqp.Delivery
	tags       []uint64     // of the last batch
	kept       []uint64     // the tags of refused messages that were not rejected
	unsettled  atomic.Int64 // messages that were delivered, which the queue's length omits
}

// Opener returns the function that connects to a queue.
func Opener(cfg *source.RabbitMQ) broker.Open {
	return func(ctx context.Context) (broker.Consumer, error) {
		c := &consumer{queue: cfg.Queue}
		if err := c.connect(ctx, cfg); err != nil {
			c.Close()
			return nil, withReason(err)
		}
		return c, nil
	}
}

func (c *consumer) connect(ctx context.Context, cfg *source.RabbitMQ) error {
	if _, err := amqp.ParseURI(string(cfg.URL)); err != nil {
		return errors.New("the RabbitMQ URL is invalid") // err may quote the password
	}
	keep := func() bool { return false }
	defer func() { keep() }()
	properties := amqp.NewConnectionProperties()
	properties.SetClientConnectionName("surehook")
	var err error
	c.conn, err = amqp.DialConfig(string(cfg.URL), amqp.Config{
		TLSClientConfig: cfg.TLS.Clone(),
		Properties:      properties,
		Locale:          "en_US",
		Dial: func(network, addr string) (net.Conn, error) {
			socket, err := new(net.Dialer).DialContext(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			c.socket = socket
			keep = context.AfterFunc(ctx, c.interrupt)
			return socket, nil
		},
	})
	if err != nil {
		c.conn = nil
		return fmt.Errorf("connecting to RabbitMQ: %w", err)
	}
	if err := c.subscribe(); err != nil {
		return fmt.Errorf("consuming queue %q: %w", c.queue, err)
	}
	if err := c.refuseStream(); err != nil {
		return fmt.Errorf("consuming queue %q: %w", c.queue, err)
	}
	return nil
}

// replyCode returns the code with which the broker refused a request, or 0.
func replyCode(err error) int {
	if refused, ok := errors.AsType[*amqp.Error](err); ok {
		return refused.Code
	}
	return 0
}

// withReason classifies an error from connecting.
func withReason(err error) error {
	switch {
	case errors.Is(err, amqp.ErrCredentials), errors.Is(err, amqp.ErrSASL):
		return source.WithReason(source.ReasonCredentials, err)
	case replyCode(err) == amqp.AccessRefused:
		return source.WithReason(source.ReasonPermission, err)
	case replyCode(err) == amqp.NotFound:
		return source.WithReason(source.ReasonNotFound, err)
	}
	return err
}

// refuseStream learns the queue's type, which AMQP does not report: classic and quorum
// queues refuse a stream's offset. It must follow subscribe, or closing its consumer could
// delete an auto-delete queue.
func (c *consumer) refuseStream() error {
	probe, err := c.conn.Channel()
	if err != nil {
		return err
	}
	defer func() { _ = probe.Close() }() // a refusal has closed it already
	if err := probe.Qos(1, 0, false); err != nil {
		return err
	}
	_, err = probe.Consume(c.queue, "", false, false, false, false, amqp.Table{"x-stream-offset": "next"})
	if replyCode(err) == amqp.PreconditionFailed {
		return nil
	}
	if err != nil {
		return err
	}
	// A broker that has no streams ignores the offset. Only a stream also refuses basic.get.
	_, _, err = probe.Get(c.queue, false)
	if replyCode(err) == amqp.NotImplemented {
		return errStream
	}
	return err
}

// interrupt ends the calls in progress, because the client library takes no context.
func (c *consumer) interrupt() {
	_ = c.socket.Close() // it may be closed already
}

func (c *consumer) subscribe() error {
	var err error
	if c.channel, err = c.conn.Channel(); err != nil {
		return err
	}
	c.closed = c.channel.NotifyClose(make(chan *amqp.Error, 1))
	if err := c.channel.Qos(prefetch, 0, false); err != nil {
		return err
	}
	deliveries, err := c.channel.Consume(c.queue, "", false, false, false, false, nil)
	if err != nil {
		return err
	}
	// The library's channel is unbuffered, so it cannot show how many messages have arrived.
	buffered := make(chan amqp.Delivery, prefetch)
	go func() {
		defer close(buffered)
		for d := range deliveries {
			c.unsettled.Add(1)
			buffered <- d // never blocks: the broker sends at most prefetch
		}
	}()
	c.deliveries = buffered
	return nil
}

func (c *consumer) Next(ctx context.Context) ([]broker.Message, error) {
	var first amqp.Delivery
	var open bool
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(idleAfter):
		return nil, nil
	case first, open = <-c.deliveries:
	}
	if !open {
		return nil, c.cause()
	}
	batch := []broker.Message{c.message(&first)}
	c.tags = append(c.tags[:0], first.DeliveryTag)
	for range len(c.deliveries) {
		d := <-c.deliveries
		batch = append(batch, c.message(&d))
		c.tags = append(c.tags, d.DeliveryTag)
	}
	return batch, nil
}

// cause explains why deliveries have ended.
func (c *consumer) cause() error {
	select {
	case err := <-c.closed:
		if err != nil {
			return fmt.Errorf("the connection to RabbitMQ ended: %w", err)
		}
	default:
	}
	return fmt.Errorf("RabbitMQ stopped delivering queue %q", c.queue)
}

func (c *consumer) message(d *amqp.Delivery) broker.Message {
	m := broker.Message{Identity: d.MessageId, ProducerIdentity: true, Key: []byte(d.RoutingKey), Body: d.Body, Headers: map[string]string{}}
	m.Position = c.queue + "/" + d.MessageId
	if d.MessageId == "" {
		m.Position = fmt.Sprintf("%s/delivery %d", c.queue, d.DeliveryTag)
	}
	for name, value := range d.Headers {
		switch v := value.(type) {
		case nil, amqp.Table, []any: // such as x-death
		case []byte:
			m.Headers[name] = string(v)
		case time.Time:
			m.Headers[name] = v.UTC().Format(time.RFC3339)
		default:
			m.Headers[name] = fmt.Sprint(v)
		}
	}
	for name, value := range map[string]string{"content-type": d.ContentType, "message_id": d.MessageId, "correlation_id": d.CorrelationId, "type": d.Type} {
		if value != "" {
			m.Headers[name] = value
		}
	}
	return m
}

// Settle rejects without requeueing, which routes a message to the queue's dead-letter
// exchange, or drops it. AMQP does not say which, so the consumer is no broker.DeadLetterer.
// A kept message stays unacknowledged, and counts against prefetch.
func (c *consumer) Settle(ctx context.Context, batch []broker.Message, keep broker.Keep) error {
	defer context.AfterFunc(ctx, c.interrupt)()
	var good []uint64
	for i, m := range batch {
		if m.Refusal == nil {
			good = append(good, c.tags[i])
		} else {
			c.kept = append(c.kept, c.tags[i])
		}
	}
	if keep != broker.KeepAll {
		if err := c.rejectKept(); err != nil {
			return err
		}
	}
	return c.acknowledge(good)
}

func (c *consumer) rejectKept() error {
	for _, tag := range c.kept {
		if err := c.channel.Reject(tag, false); err != nil {
			return fmt.Errorf("rejecting a message: %w", err)
		}
	}
	c.unsettled.Add(-int64(len(c.kept)))
	c.kept = nil
	return nil
}

// acknowledge sends one frame for all tags, unless that would cover kept messages too.
func (c *consumer) acknowledge(tags []uint64) error {
	if len(tags) == 0 {
		return nil
	}
	frames := tags
	multiple := len(c.kept) == 0
	if multiple {
		frames = tags[len(tags)-1:]
	}
	for _, tag := range frames {
		if err := c.channel.Ack(tag, multiple); err != nil {
			return fmt.Errorf("acknowledging messages: %w", err)
		}
	}
	c.unsettled.Add(-int64(len(tags)))
	return nil
}

// Inspect uses a channel of its own, because a refused request closes its channel.
func (c *consumer) Inspect(ctx context.Context) (broker.Report, error) {
	type result struct {
		queue amqp.Queue
		err   error
	}
	done := make(chan result, 1)
	go func() {
		queue, err := c.describe() // ends with the connection at the latest
		done <- result{queue, err}
	}()
	select {
	case <-ctx.Done():
		return broker.Report{}, fmt.Errorf("inspecting queue %q: %w", c.queue, ctx.Err())
	case r := <-done:
		if replyCode(r.err) == amqp.AccessRefused {
			return broker.Report{Lag: -1}, nil
		}
		if r.err != nil {
			return broker.Report{}, fmt.Errorf("inspecting queue %q: %w", c.queue, r.err)
		}
		return broker.Report{Lag: int64(r.queue.Messages) + c.unsettled.Load()}, nil
	}
}

func (c *consumer) describe() (amqp.Queue, error) {
	channel, err := c.conn.Channel()
	if err != nil {
		return amqp.Queue{}, err
	}
	defer func() { _ = channel.Close() }() // a failure has closed it already
	return channel.QueueDeclarePassive(c.queue, false, false, false, false, nil)
}

// Close closes the channel first, which waits until the broker has read the acknowledgements.
func (c *consumer) Close() {
	if c.socket == nil {
		return
	}
	defer c.interrupt()
	defer time.AfterFunc(closeTimeout, c.interrupt).Stop()
	if c.channel != nil {
		_ = c.channel.Close() // the broker requeues unsettled messages either way
	}
	if c.conn != nil {
		_ = c.conn.Close()
	}
}
