package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook/internal/server/api"
)

const restKey = "bench-admin-key-0123456789"

// restPublish is how many events a second POST /v1/events takes, one an answer,
// while they are being delivered; server and publishers share this process.
func restPublish(ctx context.Context, s scenario) (any, error) {
	r, err := newRig(ctx, s)
	if err != nil {
		return nil, err
	}
	f, err := r.rest(ctx, s)
	return f, errors.Join(err, r.close())
}

func (r *rig) rest(ctx context.Context, s scenario) (figures, error) {
	if _, _, err := api.EnsureAdminKey(ctx, r.e, restKey); err != nil {
		return figures{}, err
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return figures{}, err
	}
	srv := &http.Server{Handler: api.New(api.Options{Engine: r.e, Version: "bench"}), ReadHeaderTimeout: 10 * time.Second}
	go func() { _ = srv.Serve(l) }() // ends with Close
	defer srv.Close()
	return r.publishRate(ctx, s, func() error {
		body := append([]byte(`{"type":"bench.0","data":`), payload(s.Size, time.Now())...)
		return postJSON(ctx, "http://"+l.Addr().String()+"/v1/events", "", append(body, '}'), io.Discard)
	})
}

const publishers = 64

var restClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: publishers}}

// publishRate calls publish from all publishers, and then waits for the deliveries.
func (r *rig) publishRate(ctx context.Context, s scenario, publish func() error) (figures, error) {
	ctx, cancel := context.WithTimeout(ctx, s.warm()+s.run())
	defer cancel()
	cpu := cpuTime()
	var accepted atomic.Int64
	errs := make(chan error, publishers)
	var wg sync.WaitGroup
	for range publishers {
		wg.Go(func() {
			for ctx.Err() == nil {
				if err := publish(); err != nil {
					if ctx.Err() == nil {
						errs <- err
					}
					return
				}
				accepted.Add(1)
			}
		})
	}
	time.Sleep(s.warm())
	from, start := accepted.Load(), time.Now()
	wg.Wait()
	n, took := accepted.Load()-from, time.Since(start)
	select {
	case err := <-errs:
		return figures{}, err
	default:
	}
	err := r.idle(context.WithoutCancel(ctx), 0)
	return figures{PerS: float64(n) / took.Seconds(), CPU: micros(cpuTime()-cpu) / float64(accepted.Load())}, err
}

func postJSON(ctx context.Context, url, idempotencyKey string, body []byte, response io.Writer) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+restKey)
	req.Header.Set("Content-Type", "application/json")
	if idempotencyKey != "" {
		req.Header.Set("Idempotency-Key", idempotencyKey)
	}
	res, err := restClient.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if _, err := io.Copy(response, res.Body); err != nil {
		return err
	}
	if res.StatusCode/100 != 2 {
		return fmt.Errorf("status %d", res.StatusCode)
	}
	return nil
}
