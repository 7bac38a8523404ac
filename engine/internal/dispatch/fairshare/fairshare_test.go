package fairshare

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"
)

// take acquires up to n grants.
func take(s *Scheduler[int], f *Flow[int], n int, need Need) (grants []*Grant[int]) {
	for range n {
		g := s.Acquire(f, need)
		if g == nil {
			break
		}
		grants = append(grants, g)
	}
	return grants
}

func addFlows(s *Scheduler[int], flows, tenants int) []*Flow[int] {
	out := make([]*Flow[int], flows)
	for i := range out {
		out[i] = s.Add(strconv.Itoa(i%tenants), i)
	}
	return out
}

func TestStalledEndpointsLeaveHeadroom(t *testing.T) {
	for name, c := range map[string]struct {
		flows, tenants int
		need           Need
		healthyBytes   int
	}{
		"200 tenants":           {200, 200, Need{}, 0},
		"2,000 tenants":         {2000, 2000, Need{}, 0},
		"one huge tenant":       {10000, 1, Need{}, 0},
		"known to be slow":      {10000, 10000, Need{Slow: true}, 0},
		"large events":          {40, 40, Need{Bytes: 1 << 20}, 1 << 20},
		"many and large events": {1000, 1000, Need{Bytes: 1 << 20}, 100 << 10},
	} {
		s := New[int](4096, 64<<20)
		for _, f := range addFlows(s, c.flows, c.tenants) {
			take(s, f, 100, c.need)
		}
		if bytes := s.InFlight() * cost(c.need.Bytes); bytes > 64<<20 {
			t.Errorf("%s: %d bytes in flight", name, bytes)
		}
		healthy := s.Add("healthy", -1)
		if s.Acquire(healthy, Need{Bytes: c.healthyBytes}) == nil {
			t.Errorf("%s: a new endpoint waits", name)
		}
		if n := len(take(s, healthy, 200, Need{Responsive: true})); n != 200 {
			t.Errorf("%s: a responsive endpoint gets %d requests", name, n)
		}
	}
}

// Tenant 0 has ten endpoints that take 100 ticks. The others have one that takes 1 or 10.
func TestTenantsGetEqualTime(t *testing.T) {
	for _, capacity := range []int{1, 512} {
		s := New[int](capacity, 1<<20)
		latency := []int{100, 1, 10}
		flows := addFlows(s, 3, 3)
		for range 9 {
			flows = append(flows, s.Add("0", 0))
		}
		ending, held := map[int][]*Grant[int]{}, make([]int, 3)
		for now := range 3000 {
			var started []*Grant[int]
			for _, g := range ending[now] {
				started = append(started, s.Release(g, time.Duration(latency[g.Lane()]))...)
				for _, f := range flows[:3] {
					started = append(started, take(s, f, capacity+1, Need{})...)
				}
			}
			for _, f := range flows {
				started = append(started, take(s, f, capacity+1, Need{})...)
			}
			for _, g := range started {
				took := latency[g.Lane()]
				ending[now+took] = append(ending[now+took], g)
				if now >= 500 { // the first to ask takes the whole shared pool at the start
					held[g.Lane()] += took
				}
			}
		}
		if slices.Max(held) > slices.Min(held)*5/4 {
			t.Errorf("capacity %d: time held per tenant: %v", capacity, held)
		}
	}
}

func TestCapacityIsNeverExceededAndNoFlowIsForgotten(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		capacity := 1 + random.IntN(40)
		s := New[int](capacity, 1<<20)
		flows := addFlows(s, 3, 2)
		var grants []*Grant[int]
		for step := 0; step < 500 || len(grants) > 0; step++ {
			switch action := random.IntN(20); {
			case step < 500 && action == 0:
				flows = append(flows, s.Add(strconv.Itoa(random.IntN(5)), 0))
			case step < 500 && action < 12:
				need := Need{Bytes: 1 << random.IntN(22), Slow: action < 3, Responsive: action > 8}
				grants = append(grants, take(s, flows[random.IntN(len(flows))], 1, need)...)
			case len(grants) > 0:
				i := random.IntN(len(grants))
				next := s.Release(grants[i], time.Duration(random.IntN(100)))
				grants = append(slices.Delete(grants, i, i+1), next...)
			}
			if len(grants) > capacity || len(grants) != s.InFlight() {
				t.Fatalf("seed %d: %d grants, %d in flight, capacity %d", seed, len(grants), s.InFlight(), capacity)
			}
		}
		for _, f := range flows {
			if waiting, _ := s.Waiting(f); waiting {
				t.Fatalf("seed %d: a flow waits although nothing is in flight", seed)
			}
			s.Remove(f)
		}
		if len(s.tenants) > 0 {
			t.Fatalf("seed %d: %d tenants remain", seed, len(s.tenants))
		}
	}
}
