package breaker

import (
	"testing"
	"time"
)

func attempts(b *Breaker, now time.Time, n int, retry bool, outcome Outcome) {
	for range n {
		b.Done(now, b.Start(retry), outcome)
	}
}

func TestFailedRetriesRestrictOnlyRetries(t *testing.T) {
	var b Breaker
	now := time.Now()
	attempts(&b, now, 100, true, Failed)
	if b.Restricts(false) || !b.Restricts(true) {
		t.Fatalf("after failed retries: %+v", b)
	}
	attempts(&b, now, firstAttemptThreshold, false, Failed)
	if !b.Restricts(false) {
		t.Error("first attempts are unrestricted although they fail too")
	}
}

func TestAReceiverThatIsDownIsSpared(t *testing.T) {
	for _, c := range []struct {
		newEvents    bool
		minute, hour int
	}{{false, 35, 390}, {true, 55, 410}} {
		var b Breaker
		start, sent := time.Now(), 0
		for at := time.Duration(0); at < time.Hour; at += 10 * time.Millisecond {
			if c.newEvents {
				b.NewEvent()
			}
			if ok, _ := b.Allow(start.Add(at), false); ok {
				attempts(&b, start.Add(at), 1, false, Failed)
				sent++
			}
			if at == time.Minute && sent > c.minute {
				t.Errorf("%+v: %d requests in the first minute", c, sent)
			}
		}
		if sent > c.hour || sent < 360 {
			t.Errorf("%+v: %d requests in an hour", c, sent)
		}
	}
}

func TestANewEventProbesEarlyAndAlone(t *testing.T) {
	var b Breaker
	now := time.Now()
	attempts(&b, now, Threshold+20, false, Failed)
	now = now.Add(minProbeDelay / 2)
	if ok, _ := b.Allow(now, false); ok {
		t.Fatal("the backlog may probe early")
	}
	b.NewEvent()
	if ok, _ := b.Allow(now, false); !ok || !b.PrefersNewest() {
		t.Fatal("the new event may not probe")
	}
	probe := b.Start(false)
	if ok, _ := b.Allow(now.Add(time.Hour), false); ok {
		t.Error("a second probe is allowed")
	}
	b.Done(now, probe, Up)
	attempts(&b, now, recoveryResponses, false, Up)
	if b.State(now) != "closed" || b.PrefersNewest() {
		t.Errorf("after recovery: %+v", b)
	}
}

func TestAFalseAlarmRaisesTheThresholdForServerErrorsOnly(t *testing.T) {
	for _, c := range []struct {
		outcome Outcome
		later   time.Duration
		want    string
	}{{Failed, 0, "closed"}, {Unavailable, 0, "open"}, {Failed, 2 * falseAlarmMemory, "open"}, {Unknown, time.Hour, "closed"}} {
		var b Breaker
		now := time.Now()
		attempts(&b, now, Threshold, false, Failed)
		attempts(&b, now, 1, false, Up)
		now = now.Add(c.later)
		attempts(&b, now, Threshold, false, c.outcome)
		if got := b.State(now); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestFastFailuresAmongSlowRequestsAreNoOutage(t *testing.T) {
	var b Breaker
	now := time.Now()
	for i := range 20 * Threshold {
		if a := b.Start(false); i%4 == 0 {
			b.Done(now, a, Unavailable)
		}
	}
	if got := b.State(now); got != "closed" {
		t.Errorf("the breaker is %s, although three quarters of the requests are still in flight", got)
	}
}

func TestANewEventDoesNotWaitForAHangingProbe(t *testing.T) {
	var b Breaker
	now := time.Now()
	attempts(&b, now, Threshold, false, Unavailable)
	now = now.Add(time.Second)
	b.Start(true)
	b.NewEvent()
	if ok, _ := b.Allow(now, true); ok {
		t.Error("a second retry may probe")
	}
	if ok, _ := b.Allow(now, false); !ok {
		t.Error("the new event may not probe")
	}
}
