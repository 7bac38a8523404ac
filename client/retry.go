package client

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"strconv"
	"time"
)

// The Python and TypeScript packages have the same values.
const (
	defaultRetryFor     = 30 * time.Second
	firstBackoff        = 100 * time.Millisecond
	maxBackoff          = 2 * time.Second
	tryTimeout          = 10 * time.Second
	bytesPerExtraSecond = 100_000
)

// WithPublishRetries returns a client that retries publishing for d instead of 30 seconds.
// With 0, an unreachable server fails the call at once, and only a 503 or a rate limit is
// retried, for up to five tries.
func (c *Client) WithPublishRetries(d time.Duration) *Client {
	changed := *c
	changed.retryFor = d
	return &changed
}

// doPublish sends events that have IDs, so it can retry even if the request took effect.
func (c *Client) doPublish(ctx context.Context, r request, out any) error {
	if c.retryFor <= 0 {
		return c.do(ctx, r, out)
	}
	deadline := time.Now().Add(c.retryFor)
	timeout := tryTimeout + time.Duration(len(r.body)/bytesPerExtraSecond)*time.Second
	for backoff := firstBackoff; ; backoff = min(2*backoff, maxBackoff) {
		try, cancel := context.WithTimeout(ctx, timeout)
		err := c.once(try, r, out)
		cancel()
		if err == nil {
			return nil
		}
		if errors.Is(err, ctx.Err()) {
			return err
		}
		retryAfter, temporary := isTemporary(err)
		remaining := time.Until(deadline)
		if !temporary || retryAfter >= remaining {
			return err
		}
		delay := retryAfter + jitter(backoff)
		select {
		case <-ctx.Done():
			return errors.Join(err, ctx.Err())
		case <-time.After(min(delay, remaining)):
		}
	}
}

// jitter returns between half of d and d, so that clients do not all retry at once.
func jitter(d time.Duration) time.Duration {
	var random [1]byte
	_, _ = rand.Read(random[:]) // it never fails
	return d/2 + d/2*time.Duration(random[0])/255
}

func isTemporary(err error) (retryAfter time.Duration, temporary bool) {
	p, ok := errors.AsType[*Problem](err)
	if !ok {
		_, unreachable := errors.AsType[*ReachError](err)
		return 0, unreachable
	}
	if p.Status == http.StatusTooManyRequests {
		return p.retryAfter, p.Code != "tenant_quota"
	}
	return p.retryAfter, p.Status == http.StatusRequestTimeout || p.Status >= http.StatusInternalServerError
}

// parseRetryAfter reads a number of seconds or a date. It returns at most a minute.
func parseRetryAfter(header string) time.Duration {
	if seconds, err := strconv.Atoi(header); err == nil {
		return time.Duration(min(max(seconds, 0), 60)) * time.Second
	}
	if date, err := http.ParseTime(header); err == nil {
		return min(max(time.Until(date), 0), time.Minute)
	}
	return 0
}
