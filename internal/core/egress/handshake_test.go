package egress

import (
	"testing"

	"github.com/surehook/surehook/internal/core/system/budget"
)

// countPasses sends a request while it acts as the other side of an unbuffered gate.
func countPasses(t *testing.T, c *Client, gate budget.Gate) int {
	t.Helper()
	done := make(chan struct{})
	counted := make(chan int, 1)
	go func() {
		for passes := 0; ; passes++ {
			select {
			case <-gate:
				gate <- struct{}{}
			case <-done:
				counted <- passes
				return
			}
		}
	}()
	res := post(t, c, hooks, "body")
	close(done)
	want(t, res, "", "")
	return <-counted
}

func TestOnlyALargeBurstOfConnectionsPassesTheOriginsGate(t *testing.T) {
	const steps = 3 // the dial, the start of the handshake, and at least one response
	for name, burst := range map[string]struct {
		connections int32
		gated       bool
	}{
		"alone":                   {1, false},
		"a limiter's first burst": {32, false},
		"twice that":              {64, false},
		"a larger burst":          {65, true},
	} {
		t.Run(name, func(t *testing.T) {
			othersOpening := burst.connections - 1
			ca := newAuthority(t)
			_, c := secured(t, ca.serverConfig(t, "hooks.example.com"), Config{RootCAs: ca.pool}, answering(noContent))
			target, err := c.ParseURL(hooks)
			if err != nil {
				t.Fatal(err)
			}
			h := &hostPool{key: target.key, gate: make(budget.Gate)}
			h.opening.Store(othersOpening)
			c.pool.hosts[h.key] = h

			passes := countPasses(t, c, h.gate)
			if !burst.gated && passes != 0 {
				t.Errorf("passed the gate %d times, want none", passes)
			}
			if burst.gated && passes < steps {
				t.Errorf("passed the gate %d times, want at least %d", passes, steps)
			}
			if opening := h.opening.Load(); opening != othersOpening {
				t.Errorf("%d connections are still being opened, want %d", opening, othersOpening)
			}
			if passes := countPasses(t, c, h.gate); passes != 0 {
				t.Errorf("a reused connection passed the gate %d times", passes)
			}
		})
	}
}
