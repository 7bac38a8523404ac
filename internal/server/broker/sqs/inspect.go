package sqs

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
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
	out, err := c.client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: c.url, AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll}})
	if refused, ok := errors.AsType[*awshttp.ResponseError](err); ok && refused.HTTPStatusCode() == http.StatusForbidden {
		return broker.Report{Lag: -1, Warning: "cannot read the queue's lag and redrive policy: allow sqs:GetQueueAttributes"}, nil
	}
	if err != nil {
		return broker.Report{}, fmt.Errorf("reading the SQS queue's attributes: %w", err)
	}
	redrive := out.Attributes[string(types.QueueAttributeNameRedrivePolicy)] != ""
	c.mu.Lock()
	c.settings = settings{known: true, redrive: redrive}
	c.mu.Unlock()

	report := broker.Report{Lag: -1}
	if lag, err := strconv.ParseInt(out.Attributes[string(types.QueueAttributeNameApproximateNumberOfMessages)], 10, 64); err == nil {
		report.Lag = lag
		c.lag.Store(lag)
	}
	switch {
	case redrive:
	case c.fifo:
		report.Warning = "the queue has no redrive policy, so a bad message is deleted after it is listed"
	default:
		report.Warning = "the queue has no redrive policy, so a bad message is delivered again until it expires"
	}
	return report, nil
}

func (c *consumer) overdue() []*string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.heldAt) < extendAfter {
		return nil
	}
	return c.held
}
