package profiles

import (
	"time"

	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/profile"
)

// subscription returns the profile of MCP Events subscriptions, which no other endpoint can choose.
// It has the sentinel profile's limits, but its schedule is no contract: it adapts to the receiver
// like the standard one, and lasts long enough for a restart.
func subscription(name string) profile.Profile {
	p, _ := profile.ByName("sentinel")
	standard, _ := profile.ByName("")
	p.Name = name
	p.Envelope = mcpevents.Envelope
	p.TenantHeader = standard.TenantHeader
	p.Retry = standard.Retry
	p.Retry.Waits = []time.Duration{time.Second, 4 * time.Second, 15 * time.Second, 40 * time.Second,
		time.Minute, 2 * time.Minute, 3 * time.Minute, 4 * time.Minute, 4 * time.Minute}
	p.Retry.Attempts = len(p.Retry.Waits) + 1
	p.Retry.MaxWait = 5 * time.Minute
	p.Retry.MaxRetryAfter = 5 * time.Minute
	p.MaxAge = 0
	p.FinalCodes = nil
	p.FixedSchedule = false
	p.OverloadRetries = true
	p.ResendOnIdleClose = true
	return p
}
