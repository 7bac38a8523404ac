package storetest

import (
	"slices"

	"pgregory.net/rapid"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/claim"
	"github.com/surehook/surehook/internal/core/storage"
)

// claimWithHint claims with a random claim.Request.Ordered, which must not affect the result.
func (m *model) claimWithHint(rt *rapid.T, ep *surehook.Endpoint, limit int) surehook.Claim {
	claims, err := storage.Resolve(m.env.s).Claimer.ClaimByClass(m.env.ctx, claim.Request{Endpoint: ep.Key, Crashes: claim.DefaultCrashPolicy,
		Ordered: rapid.Bool().Draw(rt, "ordered"), Selections: []claim.Selection{{Class: claim.Any, Limit: limit, MaxBytes: 1 << 30}}})
	m.env.ok(err)
	return claims[0]
}

// step ends a claimed delivery of the first endpoint, as the dispatcher would.
func (m *model) step(rt *rapid.T) {
	ep := m.eps[0]
	held := slices.DeleteFunc(slices.Clone(m.held), func(d surehook.Delivery) bool {
		row := m.ds[where{d.EventKey, d.EndpointKey}].row
		return d.EndpointKey != ep.Key || row == nil || row.ID != d.ID
	})
	if len(held) == 0 || storage.Resolve(m.env.s).Stepper == nil {
		return
	}
	o := m.env.success(rapid.SampledFrom(held).Draw(rt, "held"))
	o.Version = m.env.reload(ep).Version
	maxBytes := rapid.SampledFrom([]int{roomyStep, roomyStep, 0}).Draw(rt, "max bytes")
	got := m.env.trySteps(claim.Step{Outcome: o, MaxBytes: maxBytes})[0]
	m.apply(*o)
	if !got.Recorded {
		m.env.record(*o)
		return
	}
	rest := m.sequence(where{o.Delivery.EventKey, ep.Key})
	takes := len(rest) > 0 && maxBytes > 0 && m.readyForStep(rest[0])
	m.env.same("the step has claimed", got.Next != nil, takes)
	m.env.same("a delivery is waiting", got.Waiting, len(rest) > 0 && !takes)
	if got.Next == nil || !takes {
		return
	}
	row := rest[0].row
	row.Epoch = m.env.s.Lease().Epoch
	if row.ID == unknown {
		row.ID = got.Next.Delivery.ID
	}
	m.env.same("the next delivery", got.Next.Delivery, *row)
	m.held = append(m.held, *row)
}

func (m *model) readyForStep(d *delivery) bool {
	if d.row.Epoch != 0 || m.blocked(d) {
		return false
	}
	return d.row.Lost < lostAlone && !d.row.Due.After(m.env.clock.Now())
}
