package engine

import (
	"context"
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/configcache"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/rawjson"
)

const maxPauseReason = 500 // characters

// pauser pauses and resumes the installation. The pause itself is one of the holds in configcache.Suspensions.
type pauser struct {
	store      storage.Pauser
	config     configcache.Writer
	index      *fanout.Index
	holdWindow func(*surehook.Endpoint) storage.Window
	audit      auditFunc
}

func (p *pauser) pause(ctx context.Context, reason string, by Actor) error {
	switch {
	case utf8.RuneCountInString(reason) > maxPauseReason:
		return surehook.Invalid("reason", fmt.Sprintf("must be at most %d characters", maxPauseReason))
	case !utf8.ValidString(reason), strings.ContainsFunc(reason, unicode.IsControl):
		return surehook.Invalid("reason", "must be one line of text")
	}
	details := "{" + string(rawjson.AppendMember(nil, "reason", reason)) + "}"
	return p.config.Change(func() error {
		return p.store.Pause(ctx, reason, p.audit(by, "installation.pause", "", "", details))
	})
}

func (p *pauser) resume(ctx context.Context, by Actor) error {
	return p.config.Change(func() error {
		return p.store.Resume(ctx, p.audit(by, "installation.resume", "", "", ""))
	})
}

// firstExpiry returns when the first pending delivery expires if it stays held, or the zero time.
func (p *pauser) firstExpiry(ctx context.Context) (first time.Time, err error) {
	all, err := p.store.OldestPending(ctx)
	if err != nil {
		return first, err
	}
	note := func(expiry time.Time) {
		if first.IsZero() || expiry.Before(first) {
			first = expiry
		}
	}
	for _, oldest := range all {
		ep := p.index.Endpoint(oldest.Endpoint)
		if ep == nil {
			continue
		}
		window, start := p.holdWindow(ep), oldest.OccurredAt
		if window.FromAcceptance {
			start = oldest.StartedAt
		}
		if length := window.Of(oldest.EventsDays); length > 0 {
			note(start.Add(length))
		}
		if s := ep.Sentinel; s != nil && s.Until.Kind == surehook.UntilAt {
			note(s.Until.At)
		}
	}
	return first, nil
}
