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
)

type consumer struct {
	queue      string
	socket     net.Conn
	conn       *amqp.Connection
	channel    *amqp.Channel
	closed     chan *amqp.Error
	deliveries <-chan amqp.Delivery
	tags       []uint64     // of the last batch
	stream     *atomic.Bool // a message had a stream's offset; shared by a source's connections
}

// Opener returns the function that connects to a queue.
func Opener(cfg *source.RabbitMQ) broker.Open {
	stream := new(atomic.Bool)
	return func(ctx context.Context) (broker.Consumer, error) {
		c := &consumer{queue: cfg.Queue, stream: stream}
		if err := c.connect(ctx, cfg); err != nil {
			c.Close()
			return nil, err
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
	return nil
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
	if d.Headers["x-stream-offset"] != nil {
		c.stream.Store(true)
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

// Settle rejects without requeueing, which routes a message to the queue's dead-letter exchange.
func (c *consumer) Settle(ctx context.Context, batch []broker.Message) error {
	defer context.AfterFunc(ctx, c.interrupt)()
	var lastGood uint64
	for i, m := range batch {
		if m.Refusal == nil {
			lastGood = c.tags[i]
			continue
		}
		if err := c.channel.Reject(c.tags[i], false); err != nil {
			return fmt.Errorf("rejecting a message: %w", err)
		}
	}
	if lastGood == 0 {
		return nil
	}
	if err := c.channel.Ack(lastGood, true); err != nil {
		return fmt.Errorf("acknowledging messages: %w", err)
	}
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
		if refused, ok := errors.AsType[*amqp.Error](r.err); ok && refused.Code == amqp.AccessRefused {
			return c.report(-1), nil
		}
		if r.err != nil {
			return broker.Report{}, fmt.Errorf("inspecting queue %q: %w", c.queue, r.err)
		}
		return c.report(r.queue.Messages), nil
	}
}

// report can only warn about a stream: AMQP does not reveal a queue's type, and a
// message that was copied from a stream may keep its offset.
func (c *consumer) report(lag int) broker.Report {
	r := broker.Report{Lag: int64(lag)}
	if c.stream.Load() {
		r.Warning = "the queue seems to be a stream, whose messages are missed while the source is disconnected; use a classic or quorum queue"
	}
	return r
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
