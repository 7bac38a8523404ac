// Package sqs consumes an Amazon SQS queue.
package sqs

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/logging"

	"github.com/surehook/surehook/internal/server/broker"
	"github.com/surehook/surehook/internal/source"
)

const (
	perCall          = 10 // the most messages that SQS allows in one call
	extraCalls       = 4  // made in parallel after a full response
	pollSeconds      = 20
	shortPollSeconds = 1 // the SDK omits a wait of 0, which would mean the queue's own
	callTimeout      = 2 * pollSeconds * time.Second
)

type consumer struct {
	client *sqs.Client
	url    *string
	fifo   bool
	wait   int32        // seconds for the next poll; the first is short, to show that receiving works
	lag    atomic.Int64 // as last inspected, less the messages received since

	mu        sync.Mutex
	settings  settings
	held      []*string // the receipt handles of the batch that is not settled
	heldAt    time.Time // when its visibility timeout began
	undeleted []*string // the receipt handles of the latest deletion that failed
	hideErr   error     // of the latest change of visibility
}

// Opener returns the function that connects to a queue.
func Opener(cfg *source.SQS) broker.Open {
	return func(ctx context.Context) (broker.Consumer, error) {
		loaded, err := config.LoadDefaultConfig(ctx, config.WithRegion(cfg.Region), config.WithLogger(logging.Nop{}))
		if err != nil {
			return nil, fmt.Errorf("loading the AWS configuration: %w", err)
		}
		if _, err := loaded.Credentials.Retrieve(ctx); err != nil {
			return nil, source.WithReason(source.ReasonCredentials, fmt.Errorf("finding AWS credentials: %w", err))
		}
		queue, err := url.Parse(cfg.QueueURL)
		if err != nil {
			return nil, fmt.Errorf("reading queue_url: %w", err)
		}
		c := &consumer{client: sqs.NewFromConfig(loaded, useQueueHost(queue), keepXMLErrors), url: &cfg.QueueURL,
			fifo: strings.HasSuffix(cfg.QueueURL, ".fifo"), wait: shortPollSeconds}
		if _, err := c.Inspect(ctx); err != nil {
			return nil, err
		}
		return c, nil
	}
}

// Next makes more calls while a standard queue has a backlog, so that one commit stores more messages.
func (c *consumer) Next(ctx context.Context) ([]broker.Message, error) {
	received, err := c.receive(ctx, c.wait)
	if err != nil {
		return nil, err
	}
	c.wait = pollSeconds
	heldAt := time.Now()
	if len(received) == perCall && !c.fifo && c.lag.Load() >= extraCalls*perCall {
		var more [extraCalls][]types.Message
		var calls sync.WaitGroup
		for i := range more {
			calls.Go(func() { more[i], _ = c.receive(ctx, shortPollSeconds) }) // the next batch reports a lasting error
		}
		calls.Wait()
		received = append(received, slices.Concat(more[:]...)...)
	}
	c.lag.Add(-int64(len(received)))
	batch := make([]broker.Message, len(received))
	held := make([]*string, len(received))
	for i := range received {
		batch[i] = message(&received[i])
		held[i] = received[i].ReceiptHandle
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held = held
	c.heldAt = heldAt
	return batch, nil
}

func (c *consumer) receive(ctx context.Context, waitSeconds int32) ([]types.Message, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	out, err := c.client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{
		QueueUrl:                    c.url,
		MaxNumberOfMessages:         perCall,
		WaitTimeSeconds:             waitSeconds,
		MessageAttributeNames:       []string{"All"},
		MessageSystemAttributeNames: []types.MessageSystemAttributeName{types.MessageSystemAttributeNameMessageGroupId},
	})
	if err != nil {
		return nil, explain("sqs:ReceiveMessage", err)
	}
	return out.Messages, nil
}

func message(m *types.Message) broker.Message {
	id := aws.ToString(m.MessageId)
	group := m.Attributes[string(types.MessageSystemAttributeNameMessageGroupId)]
	out := broker.Message{Identity: id, Position: id, Key: []byte(group), Body: []byte(aws.ToString(m.Body)), Headers: map[string]string{}}
	for name, attribute := range m.MessageAttributes {
		out.Headers[name] = aws.ToString(attribute.StringValue) + string(attribute.BinaryValue)
	}
	return out
}

var _ broker.DeadLetterer = (*consumer)(nil)

// DeadLetter leaves the refused messages to the queue's redrive policy, if it has one.
func (c *consumer) DeadLetter(_ context.Context, batch []broker.Message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range batch {
		batch[i].Copied = batch[i].Refusal != nil && c.settings.redrive
	}
}

// Settle deletes the stored messages. SQS has no way to reject a message: its redrive
// policy moves one that was received too often, so a refused one is made visible again.
// A failed deletion does not stop the source: Inspect repeats and reports it.
func (c *consumer) Settle(ctx context.Context, batch []broker.Message, keep broker.Keep) error {
	c.mu.Lock()
	held := c.held
	queue := c.settings
	c.held = nil
	c.mu.Unlock()
	var deleted, returned []*string
	for i, m := range batch {
		switch {
		case m.Refusal == nil:
			deleted = append(deleted, held[i])
		case keep == broker.KeepAll: // it returns after the visibility timeout
		case m.Copied:
			returned = append(returned, held[i])
		case queue.known && !queue.redrive: // the list has it; it would return until it expires, even if discarded
			deleted = append(deleted, held[i])
		}
	}
	var calls sync.WaitGroup
	for handles := range slices.Chunk(deleted, perCall) {
		calls.Go(func() {
			if err := c.delete(ctx, handles); err != nil {
				c.mu.Lock()
				defer c.mu.Unlock()
				c.undeleted = handles
			}
		})
	}
	calls.Wait()
	c.hide(ctx, returned, 1)
	return nil
}

// delete ignores a receipt handle that has expired. Its message returns as a duplicate.
func (c *consumer) delete(ctx context.Context, handles []*string) error {
	const action = "sqs:DeleteMessage"
	entries := make([]types.DeleteMessageBatchRequestEntry, len(handles))
	for i, handle := range handles {
		entries[i] = types.DeleteMessageBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), ReceiptHandle: handle}
	}
	out, err := c.client.DeleteMessageBatch(ctx, &sqs.DeleteMessageBatchInput{QueueUrl: c.url, Entries: entries})
	if err != nil {
		return explain(action, err)
	}
	for _, failed := range out.Failed {
		code := aws.ToString(failed.Code)
		if code != "ReceiptHandleIsInvalid" && code != "InvalidParameterValue" {
			return explain(action, &smithy.GenericAPIError{Code: code, Message: "a message of the batch was not deleted"})
		}
	}
	return nil
}

// hide sets the visibility timeout of messages. It is optional: if it fails, the
// queue's own timeout applies.
func (c *consumer) hide(ctx context.Context, handles []*string, seconds int32) {
	for chunk := range slices.Chunk(handles, perCall) {
		entries := make([]types.ChangeMessageVisibilityBatchRequestEntry, len(chunk))
		for i, handle := range chunk {
			entries[i] = types.ChangeMessageVisibilityBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), ReceiptHandle: handle, VisibilityTimeout: seconds}
		}
		_, err := c.client.ChangeMessageVisibilityBatch(ctx, &sqs.ChangeMessageVisibilityBatchInput{QueueUrl: c.url, Entries: entries})
		if err != nil {
			err = explain("sqs:ChangeMessageVisibility", err)
		}
		c.mu.Lock()
		c.hideErr = err
		c.mu.Unlock()
	}
}

func (*consumer) Close() {}
