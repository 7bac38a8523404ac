package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/surehook/surehook/internal/server/broker"
)

const (
	deadLetterTimeout = 10 * time.Second
	// deadLetterPause follows a timeout, so that an unavailable topic does not delay every batch.
	deadLetterPause = time.Minute
	maxReasonBytes  = 1000
)

var errDeadLettersPaused = errors.New("the topic did not respond in time")

var _ broker.DeadLetterer = (*consumer)(nil)

// DeadLetter copies the refused records to the dead-letter topic. A failure becomes a warning,
// because the list then keeps the record.
func (c *consumer) DeadLetter(ctx context.Context, batch []broker.Message) {
	if c.cfg.DeadLetterTopic == "" {
		return
	}
	var letters []*kgo.Record
	messages := map[*kgo.Record]*broker.Message{}
	for i, r := range c.unsettled[0] {
		if r != nil && batch[i].Refusal != nil {
			letter := c.letterFor(r, &batch[i])
			letters = append(letters, letter)
			messages[letter] = &batch[i]
		}
	}
	if len(letters) == 0 {
		return
	}
	if time.Now().Before(c.deadLettersResume) {
		c.countUnwritten(len(letters), errDeadLettersPaused)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, deadLetterTimeout)
	defer cancel()
	for _, letter := range c.produce(ctx, letters) {
		messages[letter].Copied = true
	}
	if ctx.Err() != nil {
		c.deadLettersResume = time.Now().Add(deadLetterPause)
	}
}

func (c *consumer) letterFor(r *kgo.Record, m *broker.Message) *kgo.Record {
	reason := m.Refusal.Error()
	reason = strings.ToValidUTF8(reason[:min(len(reason), maxReasonBytes)], "")
	return &kgo.Record{Topic: c.cfg.DeadLetterTopic, Key: r.Key, Value: r.Value, Headers: slices.Concat(r.Headers, []kgo.RecordHeader{
		{Key: "surehook-position", Value: []byte(m.Position)},
		{Key: "surehook-reason", Value: []byte(reason)},
	})}
}

// produce returns the letters that were written.
func (c *consumer) produce(ctx context.Context, letters []*kgo.Record) (written []*kgo.Record) {
	if err := c.checkDeadLetterTopic(ctx); err != nil { // the producer would wait for the topic
		c.countUnwritten(len(letters), err)
		return nil
	}
	for _, result := range c.client.ProduceSync(ctx, letters...) {
		err := result.Err
		if refusesBatch(err) { // perhaps because of another record
			err = c.client.ProduceSync(ctx, result.Record).FirstErr()
		}
		if err != nil {
			c.countUnwritten(1, err)
			continue
		}
		written = append(written, result.Record)
	}
	return written
}

func refusesBatch(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) || errors.Is(err, kerr.InvalidRecord)
}

func (c *consumer) checkDeadLetterTopic(ctx context.Context) error {
	if c.cfg.DeadLetterTopic == "" {
		return nil
	}
	topics, err := c.admin.ListTopics(ctx, c.cfg.DeadLetterTopic)
	if err == nil {
		err = topics.Error()
	}
	if err != nil {
		return fmt.Errorf("dead-letter topic %q: %w", c.cfg.DeadLetterTopic, err)
	}
	return nil
}

func (s *subscription) countUnwritten(letters int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unwritten += letters
	s.lastWrite = err
}
