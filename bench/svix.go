package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http/httptest"
	"slices"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/server/svix"
)

// svixReport compares publishing through /api/v1 with /v1/events.
type svixReport struct {
	PerS       float64 `json:"per_s"`
	NativePerS float64 `json:"native_per_s"`
	Ratio      float64 `json:"ratio"`
	CPURatio   float64 `json:"cpu_ratio"` // of events per CPU second, without PostgreSQL's own
}

func (q *svixReport) String() string {
	return fmt.Sprintf("%.0f/s, %.2f × /v1/events (%.0f/s); by CPU time %.2f", q.PerS, q.Ratio, q.NativePerS, q.CPURatio)
}

func (b *bench) svix(ctx context.Context) error {
	for _, st := range b.stores {
		s, report := b.base(0), st.report(&b.rep)
		s.Database, s.Rounds = st.dsn, b.rounds
		got, err := in[*svixReport](ctx, "svix", s)
		if err != nil {
			return err
		}
		if *report == nil {
			*report = &storeReport{}
		}
		(*report).Svix = got
	}
	return nil
}

// svixPublish alternates between the two APIs, on one server and for one endpoint.
func svixPublish(ctx context.Context, s scenario) (_ any, err error) {
	r, err := newRig(ctx, s)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	if _, _, err := api.EnsureAdminKey(ctx, r.e, restKey); err != nil {
		return nil, err
	}
	h := api.New(api.Options{Engine: r.e, Version: "bench"})
	parts := h.Service()
	srv := httptest.NewServer(svix.New(svix.Options{UseCases: parts.Svix, Auth: parts.Auth, Admission: parts.Admission, Saved: parts.Saved, EventTypes: parts.EventTypes,
		Ready: parts.Status.Ready, Logger: slog.Default(), ReadBody: h.ReadBody, Refused: func(string) {}, Next: h}))
	defer srv.Close()
	var created bytes.Buffer
	apps := srv.URL + "/api/v1/app"
	if err := errors.Join(postJSON(ctx, apps, "", []byte(`{"name":"bench","uid":"bench"}`), &created),
		postJSON(ctx, apps+"/bench/endpoint", "", fmt.Appendf(nil, `{"url":"%s/hook/0"}`, s.Remote.URL), io.Discard)); err != nil {
		return nil, err
	}
	body := func(head string) []byte { return slices.Concat([]byte(head), payload(s.Size, time.Now()), []byte("}")) }
	eventHead := `{"type":"bench.0","tenant_id":` + gjson.Get(created.String(), "id").Raw + `,"data":`
	var rates, nativeRates, ratios, cpuRatios []float64
	for range s.Rounds {
		native, err := r.publishRate(ctx, s, func() error { return postJSON(ctx, srv.URL+"/v1/events", "", body(eventHead), io.Discard) })
		if err != nil {
			return nil, err
		}
		f, err := r.publishRate(ctx, s, func() error { // as current clients send it
			return postJSON(ctx, apps+"/bench/msg?with_content=false", "auto_"+rand.Text(), body(`{"eventType":"bench.0","payload":`), io.Discard)
		})
		if err != nil {
			return nil, err
		}
		progress("/v1/events %.0f/s (%.0f µs CPU), /api/v1 %.0f/s (%.0f µs CPU)", native.PerS, native.CPU, f.PerS, f.CPU)
		rates, nativeRates = append(rates, f.PerS), append(nativeRates, native.PerS)
		ratios, cpuRatios = append(ratios, f.PerS/native.PerS), append(cpuRatios, native.CPU/f.CPU)
	}
	return svixReport{median(rates), median(nativeRates), median(ratios), median(cpuRatios)}, nil
}
