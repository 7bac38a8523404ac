package status

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
)

const (
	pausedSummary  = "Surehook is paused: it accepts events, but sends nothing."
	restoredRemedy = `Run "surehook carry-over" if you have not yet, and then run "surehook resume". Never resume a rehearsal.`
)

// PauseView is the pause of the whole installation.
type PauseView struct {
	PausedAt      apitypes.Timestamp  `json:"paused_at"`
	PausedBy      apitypes.NullString `json:"paused_by" doc:"The actor, as in the audit log. Null for a tenant's or partner's key, like the other details."`
	PausedByName  apitypes.NullString `json:"paused_by_name" doc:"The name of that API key, or null."`
	Reason        apitypes.NullString `json:"reason" doc:"The reason that was given, or null."`
	Restored      bool                `json:"restored" doc:"Whether the store was restored from a backup. It then reads no source either."`
	FirstExpiryAt apitypes.Timestamp  `json:"first_expiry_at" doc:"When the first pending delivery expires if the pause lasts. Only GET /v1/status sets it, and only if a delivery is pending."`
}

// Author names who paused.
func (p PauseView) Author() string {
	return string(cmp.Or(p.PausedByName, p.PausedBy, "an unknown key"))
}

func viewPause(p *storage.Pause) PauseView {
	return PauseView{PausedAt: apitypes.Timestamp(p.Since), PausedBy: apitypes.NullString(p.By), PausedByName: apitypes.NullString(p.ByName),
		Reason: apitypes.NullString(p.Reason), Restored: p.Restored}
}

// CurrentPause returns what the caller may know of the pause, or nil. It needs no query.
func (s *Service) CurrentPause(c *access.Principal) *PauseView {
	switch p, _ := s.parts.WatchPause(); {
	case p == nil:
		return nil
	case !c.IsPlatform():
		return &PauseView{PausedAt: apitypes.Timestamp(p.Since)}
	default:
		return new(viewPause(p))
	}
}

// PauseInput is the optional body of PauseRequest.
type PauseInput struct {
	Reason string `json:"reason,omitempty" doc:"Why, in one line of at most 500 characters. The status, the console and the audit log show it to platform keys."`
}

// PauseRequest is the input of Pause.
type PauseRequest struct {
	Body *PauseInput
}

// Pause pauses the installation, and returns the pause that is in force.
func (s *Service) Pause(ctx context.Context, c *access.Principal, in PauseRequest) (*PauseView, error) {
	if err := s.gate.Begin(c, operation.Pause, &in); err != nil {
		return nil, err
	}
	if err := s.e.Pause(ctx, cmp.Or(in.Body, &PauseInput{}).Reason, c.Actor()); err != nil {
		return nil, err
	}
	if pause := s.CurrentPause(c); pause != nil {
		return pause, nil
	}
	return nil, surehook.Errorf(surehook.Unavailable, "this node cannot confirm the pause; try again")
}

// Resume ends the pause.
func (s *Service) Resume(ctx context.Context, c *access.Principal, in apitypes.NoInput) error {
	if err := s.gate.Begin(c, operation.Resume, &in); err != nil {
		return err
	}
	return s.e.Resume(ctx, c.Actor())
}

func pauseProblem(p PauseView) StatusProblem {
	since := time.Time(p.PausedAt).UTC().Format(time.RFC3339)
	cause := fmt.Sprintf("Deliveries were paused by %s at %s", p.Author(), since)
	if p.Restored {
		cause = fmt.Sprintf("The store was restored from a backup, and has been paused since %s. It also reads no source", since)
	}
	if p.Reason != "" {
		cause += fmt.Sprintf(". The reason for pausing was %q", p.Reason)
	}
	problem := newProblem(ProblemPaused, cause)
	if p.Restored {
		problem.Remedy = restoredRemedy
	}
	return problem
}

// addPause adds the pause to a verdict, with a warning of the first expiry for the operator.
func (s *Service) addPause(ctx context.Context, c *access.Principal, out *Status) error {
	if out.Pause = s.CurrentPause(c); out.Pause == nil {
		return nil
	}
	if out.Healthy || len(out.Problems) == 1 {
		out.Summary = pausedSummary
	}
	out.Healthy = false
	if !c.IsPlatform() {
		return nil
	}
	first, err := s.expiry.get(ctx)
	if err != nil || first.IsZero() {
		return err
	}
	out.Pause.FirstExpiryAt = apitypes.Timestamp(first)
	for i := range out.Problems {
		if out.Problems[i].Code == ProblemPaused {
			out.Problems[i].Cause += fmt.Sprintf(" Pending deliveries begin to expire at %s.", first.UTC().Format(time.RFC3339))
		}
	}
	return nil
}

// expiryCache keeps the first expiry for a multiple of the time that it took to find, because
// every open console asks for it, and the backlog of a pause can be large.
type expiryCache struct {
	find func(context.Context) (time.Time, error)

	mu           sync.Mutex
	first, until time.Time
}

const (
	expiryCacheFactor = 20
	cheapExpiry       = 100 * time.Millisecond // a faster result is not kept
)

func (x *expiryCache) get(ctx context.Context) (time.Time, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	start := time.Now()
	if start.Before(x.until) {
		return x.first, nil
	}
	first, err := x.find(ctx)
	if took := time.Since(start); err == nil && took > cheapExpiry {
		x.first, x.until = first, start.Add(took*expiryCacheFactor)
	}
	return first, err
}
