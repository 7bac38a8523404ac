package status

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
)

// StatsWindow says what is summed.
type StatsWindow struct {
	Since time.Time `query:"since" doc:"The start of the time range. Defaults to 24 hours ago."`
	Until time.Time `query:"until" doc:"The end of the time range. Defaults to now."`
	Step  int       `query:"step_s" minimum:"60" maximum:"86400" default:"3600" doc:"The length of each bucket, in seconds."`
	Wait  int       `query:"wait_ms" minimum:"0" maximum:"60000" doc:"A time limit in milliseconds. When it passes, only the newest buckets are returned; repeat the request for more. Requires since and until to be multiples of step_s, and omits attempts recorded more than five minutes after they started. 0 means no limit."`
}

// GetWebhookStatsRequest is the input of GetWebhookStats.
type GetWebhookStatsRequest struct {
	apitypes.ByWebhook
	StatsWindow
}

// StatsBucket sums the attempts of one step of time.
type StatsBucket struct {
	Start     apitypes.Timestamp `json:"start"`
	Attempts  int64              `json:"attempts" doc:"The number of attempts."`
	Succeeded int64              `json:"succeeded"`
	Failed    int64              `json:"failed"`
	Dead      int64              `json:"dead"`
	P50MS     float64            `json:"p50_ms"`
	P95MS     float64            `json:"p95_ms"`
	P99MS     float64            `json:"p99_ms"`
}

// Stats holds attempt counts and latency over time.
type Stats struct {
	Items []StatsBucket      `json:"items" doc:"The results."`
	From  apitypes.Timestamp `json:"from" doc:"The start of the first bucket. It is later than since if wait_ms ran out."`
}

const maxBuckets = 1000

// GetWebhookStats returns an endpoint's statistics.
func (s *Service) GetWebhookStats(ctx context.Context, c *access.Principal, in GetWebhookStatsRequest) (*Stats, error) {
	ep, err := s.gate.BeginWebhook(ctx, c, operation.WebhookStats, &in, in.ID)
	if err != nil {
		return nil, err
	}
	return s.sum(ctx, storage.StatsFilter{Endpoint: ep.Key}, in.StatsWindow)
}

// GetStatsRequest is the input of GetStats.
type GetStatsRequest struct {
	StatsWindow
	TenantID string `query:"tenant_id" maxLength:"200" doc:"Only attempts at this tenant's endpoints."`
}

// GetStats sums over all endpoints that the caller sees, or over a tenant's. Deleted endpoints count too.
func (s *Service) GetStats(ctx context.Context, c *access.Principal, in GetStatsRequest) (*Stats, error) {
	if err := s.gate.Begin(c, operation.Stats, &in); err != nil {
		return nil, err
	}
	tenant, err := c.Scope(in.TenantID)
	if err != nil {
		return nil, err
	}
	v := c.Viewer()
	if tenant != "" {
		v.Tenant, v.Partner = tenant, ""
	}
	return s.sum(ctx, storage.StatsFilter{For: v}, in.StatsWindow)
}

func (s *Service) sum(ctx context.Context, f storage.StatsFilter, in StatsWindow) (*Stats, error) {
	until, since, step := in.Until, in.Since, time.Duration(in.Step)*time.Second
	if until.IsZero() {
		until = s.now()
	}
	if since.IsZero() {
		since = until.Add(-24 * time.Hour)
	}
	switch {
	case !since.Before(until):
		return nil, surehook.Invalid("until", "must be after since")
	case until.Sub(since)/step > maxBuckets:
		return nil, surehook.Invalid("step_s", "produces more than 1000 buckets; use a larger step or a shorter time range")
	}
	var rows []storage.StatsBucket
	var err error
	from := since
	if in.Wait > 0 {
		if since.UnixNano()%int64(step) != 0 || until.UnixNano()%int64(step) != 0 {
			return nil, surehook.Invalid("wait_ms", "requires since and until to be multiples of step_s")
		}
		f.Late = 5 * time.Minute
		rows, from, err = s.sums.newest(ctx, f, since, until, step, time.Duration(in.Wait)*time.Millisecond)
	} else {
		rows, err = s.sums.get(ctx, f, since, until, step)
	}
	if err != nil {
		return nil, err
	}
	items := apitypes.MapSlice(rows, func(b storage.StatsBucket) StatsBucket {
		return StatsBucket{Start: apitypes.Timestamp(b.Start), Attempts: b.Attempts, Succeeded: b.Succeeded, Failed: b.Failed, Dead: b.Dead,
			P50MS: apitypes.Millis(b.P50), P95MS: apitypes.Millis(b.P95), P99MS: apitypes.Millis(b.P99)}
	})
	return &Stats{Items: items, From: apitypes.Timestamp(from)}, nil
}
