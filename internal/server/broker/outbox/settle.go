package outbox

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/surehook/surehook/internal/server/broker"
	"github.com/surehook/surehook/internal/source"
)

// Settle implements broker.Consumer. It deletes the rows whose events are stored, and marks the refused ones.
func (c *consumer) Settle(ctx context.Context, batch []broker.Message, _ broker.Keep) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.proven && slices.ContainsFunc(batch, broker.Message.Stored) {
		if err := c.saveProof(ctx); err != nil {
			return err
		}
	}
	read := c.batches[0]
	c.batches = slices.Delete(c.batches, 0, 1)
	var rows []row
	for i, r := range read.rows {
		m := &batch[i]
		if m.Deferral != nil {
			c.held.deferred.add(r, m.Deferral)
			continue
		}
		c.held.deferred.remove(r)
		switch {
		case m.Refusal == nil:
			rows = append(rows, r)
		case c.proven:
			r.reason = storableReason(m.Refusal)
			rows = append(rows, r)
		default:
			c.leaveUnmarked(r, m)
		}
	}
	if len(c.held.unmarked) == 0 {
		c.paused = nil
	}
	if len(rows) > 0 {
		c.settledAt = time.Now()
	}
	if read.retry {
		c.held.deferred.retried(len(rows))
	}
	c.gauges.settled(len(rows))
	found, err := c.finish(ctx, rows, c.table.apply)
	if err != nil {
		return err
	}
	if found < len(rows) && c.opt.Lease.Exclusive(read.at, predecessorStopped) {
		c.rivals.rowsVanished(time.Now())
	}
	return nil
}

// leaveUnmarked leaves a refused row as it is, because a broken transform would mark the whole table.
func (c *consumer) leaveUnmarked(r row, m *broker.Message) {
	if len(c.held.unmarked) == 0 {
		c.paused = source.WithReason(source.ReasonTransform, fmt.Errorf(
			"the transform has never produced an event, so refused rows keep waiting; correct it and restart. %s was refused because %s", m.Position, m.Refusal.Error()))
	}
	c.held.add(c.held.unmarked, []row{r})
}

// finish deletes or marks rows, and holds those that still wait afterwards. It returns how
// many rows it found in the table.
func (c *consumer) finish(ctx context.Context, rows []row, apply func(context.Context, action, []row) (int, error)) (found int, err error) {
	c.gauges.changed = true
	var done, refused []row
	for _, r := range rows {
		if r.reason == "" {
			done = append(done, r)
		} else {
			refused = append(refused, r)
		}
	}
	if len(done) > 0 {
		if found, err = apply(ctx, c.table.delete, done); err != nil {
			return 0, err
		}
	}
	if len(refused) > 0 {
		marked, err := apply(ctx, c.table.mark, refused)
		if err != nil {
			return 0, err
		}
		found += marked
	}
	if found == len(rows) {
		return found, nil
	}
	waiting, err := c.table.reread(ctx, rows, 0)
	if err != nil {
		return 0, err
	}
	left := slices.DeleteFunc(among(rows, waiting), c.table.skips)
	c.held.add(c.held.locked, left)
	return found + len(left), nil
}

// retryHeld finishes the locked rows if it can, and lets the next polls read the unmarked
// rows again. They may have been corrected.
func (c *consumer) retryHeld(ctx context.Context) error {
	if !c.held.retryDue() {
		return nil
	}
	clear(c.held.unmarked)
	locked := slices.Collect(maps.Values(c.held.locked))
	clear(c.held.locked)
	for rows := range slices.Chunk(locked, batchRows) {
		if _, err := c.finish(ctx, rows, c.table.applyUnlocked); err != nil {
			return err
		}
	}
	return nil
}

// proofName names the bookmark that says that a transform has produced an event. Without
// it, refused rows would pause the source after each restart. It must never change.
func proofName(c *source.Config) string {
	digest := sha256.Sum256(fmt.Appendf(nil, "%q %q", c.Name, c.Transform.Source()))
	return fmt.Sprintf("outbox_%x", digest[:16])
}

func (c *consumer) loadProof(ctx context.Context) error {
	if c.opt.Source.Transform == nil {
		c.proven = true
		return nil
	}
	proof, err := c.opt.Intake.SourceBookmark(ctx, proofName(c.opt.Source))
	if err != nil {
		return source.WithReason(source.ReasonStore, fmt.Errorf("reading whether the transform has produced an event: %w", err))
	}
	c.proven = proof != nil
	return nil
}

func (c *consumer) saveProof(ctx context.Context) error {
	if err := c.opt.Intake.SaveSourceBookmark(ctx, proofName(c.opt.Source), []byte("true"), false); err != nil {
		return source.WithReason(source.ReasonStore, fmt.Errorf("storing that the transform has produced an event: %w", err))
	}
	c.proven = true
	clear(c.held.unmarked)
	return nil
}
