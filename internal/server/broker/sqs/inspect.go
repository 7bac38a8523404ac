package sqs

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/surehook/surehook/internal/server/broker"
)

const (
	// A batch that is held for longer than extendAfter stays hidden for extendSeconds more.
	extendAfter   = 2 * time.Second
	extendSeconds = 30
)

// settings are the attributes of a queue that decide what happens to a bad message.
type settings struct {
	known   bool
	redrive bool
}

// Inspect also keeps a held batch hidden while the store fails. Otherwise other nodes
// would receive its messages, until the redrive policy took them for bad ones.
func (c *consumer) Inspect(ctx context.Context) (broker.Report, error) {
	c.hide(ctx, c.overdue(), extendSeconds)
	if err := c.deleteAgain(ctx); err != nil {
		return broker.Report{}, fmt.Errorf("cannot delete stored messages, so they are received again: %w", err)
	}
	out, err := c.client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: c.url, AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll}})
	if err == nil {
		return c.report(out.Attributes), nil
	}
	err = explain("sqs:GetQueueAttributes", err)
	if isDenied(err) {
		return broker.Report{Lag: -1, Warning: "cannot read the queue's lag and redrive policy: allow sqs:GetQueueAttributes"}, nil
	}
	return broker.Report{}, err
}

// deleteAgain repeats the latest deletion that failed, and so shows whether deleting works again.
func (c *consumer) deleteAgain(ctx context.Context) error {
	c.mu.Lock()
	handles := c.undeleted
	c.mu.Unlock()
	if len(handles) == 0 {
		return nil
	}
	if err := c.delete(ctx, handles); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.undeleted = nil
	return nil
}

func (c *consumer) report(attributes map[string]string) broker.Report {
	redrive := attributes[string(types.QueueAttributeNameRedrivePolicy)] != ""
	c.mu.Lock()
	defer c.mu.Unlock()
	c.settings = settings{known: true, redrive: redrive}

	report := broker.Report{Lag: -1}
	if visible, err := strconv.ParseInt(attributes[string(types.QueueAttributeNameApproximateNumberOfMessages)], 10, 64); err == nil {
		report.Lag = visible + int64(len(c.held))
		c.lag.Store(visible)
	}
	switch {
	case isDenied(c.hideErr):
		report.Warning = "cannot keep messages hidden while they are stored: " + c.hideErr.Error()
	case !redrive:
		report.Warning = "the queue has no redrive policy, so a bad message is deleted after it is listed"
	}
	return report
}

func (c *consumer) overdue() []*string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.heldAt) < extendAfter {
		return nil
	}
	return c.held
}
