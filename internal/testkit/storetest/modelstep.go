package storetest

import (
	"slices"

	"pgregory.net/rapid"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// claimWithHint claims with a random storage.ClaimRequest.Ordered, which must not affect the result.
func (m *model) claimWithHint(rt *rapid.T, ep *surehook.Endpoint, limit int) storage.Claim {
	claims, err := m.env.s.Claim(m.env.ctx, storage.ClaimRequest{Endpoint: ep.Key, Crashes: storage.DefaultCrashPolicy,
		Ordered: rapid.Bool().Draw(rt, "ordered"), Selections: []storage.ClaimSelection{{Class: storage.AnyClass, Limit: limit, MaxBytes: 1 << 30}}})
	m.env.ok(err)
	return claims[0]
}

// step ends a claimed delivery of the first endpoint, as the dispatcher would.
func (m *model) step(rt *rapid.T) {
	ep := m.eps[0]
	held := slices.DeleteFunc(slices.Clone(m.held), func(d storage.Delivery) bool {
		row := m.ds[where{d.EventKey, d.EndpointKey}].row
		return d.EndpointKey != ep.Key || row == nil || row.ID != d.ID
	})
	if len(held) == 0 {
		return
	}
	o := m.env.success(rapid.SampledFrom(held).Draw(rt, "held"))
	o.Version = m.env.reload(ep).Version
	maxBytes := rapid.SampledFrom([]int{roomyStep, roomyStep, 0}).Draw(rt, "max bytes")
	got := m.env.trySteps(storage.Step{Outcome: o, MaxBytes: maxBytes})[0]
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
