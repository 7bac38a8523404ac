package limiter

import (
	"fmt"
	"math"
	"testing"
	"time"
)

func check(t *testing.T, name any, res result, ok bool) {
	t.Helper()
	t.Logf("%v: %+v", name, res)
	if !ok {
		t.Errorf("%v misses its target", name)
	}
}

func TestRampsUpToADistantReceiver(t *testing.T) {
	for _, c := range []struct {
		rate            int
		latency, within time.Duration
	}{{150, 200 * ms, 1000 * ms}, {1000, 50 * ms, 1000 * ms}, {2000, 300 * ms, 5000 * ms}, {50, 3000 * ms, 24000 * ms}} {
		res := simulation{receiver: constant(c.latency), rate: c.rate, duration: time.Minute}.run()
		needed := float64(c.rate) * c.latency.Seconds()
		check(t, c, res, res.lastBacklog <= c.within && float64(res.limit) <= 8*needed)
	}
}

func TestLatencyThatDoesNotDependOnLoadIsNoQueue(t *testing.T) {
	draw := func(f func(uniform, normal float64) float64) receiver {
		random := seeded()
		return func(time.Duration) (Outcome, time.Duration) {
			return Succeeded, ms + time.Duration(f(random.Float64(), random.NormFloat64())*float64(ms))
		}
	}
	for name, r := range map[string]receiver{
		"exponential":    draw(func(u, _ float64) float64 { return -200 * math.Log(1-u) }),
		"log-normal":     draw(func(_, n float64) float64 { return 150 * math.Exp(n) }),
		"a tenth slow":   draw(func(u, _ float64) float64 { return 10 + 2000*math.Floor(u+0.1) }),
		"a fifth fast":   draw(func(u, _ float64) float64 { return 5 + 300*math.Floor(u+0.8) }),
		"becomes slower": switching(constant(50*ms), 2*time.Second, constant(500*ms)),
	} {
		res := simulation{receiver: r, rate: 300, duration: time.Minute}.run()
		check(t, name, res, res.lastBacklog < 10*time.Second)
	}
}

func TestFindsTheCapacityOfAReceiverThatRejects(t *testing.T) {
	for _, overflow := range []Outcome{Overloaded, RateLimited, Failed} {
		for _, c := range []struct {
			workers, senders int
			service, rtt     time.Duration
		}{{1, 1, 20 * ms, 0}, {3, 1, 50 * ms, 0}, {10, 1, 50 * ms, 0}, {10, 2, 50 * ms, 0}, {20, 4, 50 * ms, 0}, {10, 1, 50 * ms, 40 * ms}, {70, 1, 200 * ms, 0}} {
			res := simulation{receiver: workerPool(c.workers, c.service, c.rtt, overflow), senders: c.senders, duration: time.Minute}.run()
			capacity := c.workers * int(time.Minute/(c.service+c.rtt))
			check(t, fmt.Sprint(overflow, c), res, res.failureRate() <= 0.02 && res.succeeded >= capacity*8/10)
		}
	}
}

func TestKeepsTheQueueOfAReceiverShort(t *testing.T) {
	for _, workers := range []int{2, 10, 100} {
		for _, service := range []time.Duration{50 * ms, time.Second} {
			res := simulation{receiver: workerPool(workers, service, 0, Succeeded), duration: 400 * service}.run()
			check(t, fmt.Sprint(workers, service), res, res.succeeded >= workers*360 && res.maxLatency <= service*time.Duration(max(4, 24/workers)))
		}
	}
}

func TestSeveralNodesKeepAQueueShort(t *testing.T) {
	for _, senders := range []int{2, 4} {
		for _, workers := range []int{4, 10, 50} {
			res := simulation{receiver: workerPool(workers, 50*ms, 0, Succeeded), senders: senders, duration: 3 * time.Minute}.run()
			check(t, fmt.Sprint(senders, workers), res, res.succeeded >= workers*3200 && res.maxLatency <= 500*ms)
		}
		res := simulation{receiver: switching(constant(50*ms), 2*time.Second, constant(300*ms)), senders: senders, rate: 300, duration: time.Minute}.run()
		check(t, "slower without a queue", res, res.lastBacklog < 15*time.Second)
	}
}

func TestDoesNotPushASlowQueueIntoTimeouts(t *testing.T) {
	res := simulation{receiver: workerPool(1, 1500*ms, 0, Succeeded), duration: 5 * time.Minute}.run()
	check(t, "one worker", res, res.succeeded >= 190 && res.maxLatency < 15*time.Second)
}

func TestFollowsChangesInCapacity(t *testing.T) {
	pool := func(workers int) receiver { return workerPool(workers, 50*ms, 0, Overloaded) }
	res := simulation{receiver: switching(pool(50), 20*time.Second, pool(5)), duration: time.Minute}.run()
	check(t, "shrinks", res, res.limit <= 6 && res.failureRate() < 0.01)
	res = simulation{receiver: switching(pool(5), 20*time.Second, pool(50)), duration: time.Minute}.run()
	check(t, "grows", res, res.limit >= 40)
}

func TestFailuresThatDoNotDependOnLoadDoNotThrottle(t *testing.T) {
	for _, outcome := range []Outcome{Failed, Overloaded, RateLimited} {
		for _, share := range []float64{0.002, 0.02, 0.2, 0.5} {
			random := seeded()
			res := simulation{rate: 150, duration: time.Minute, receiver: func(time.Duration) (Outcome, time.Duration) {
				if random.Float64() < share {
					return outcome, 100 * ms
				}
				return Succeeded, 200 * ms
			}}.run()
			check(t, fmt.Sprint(outcome, share), res, res.succeeded+res.failed >= 150*58)
		}
	}
}

func TestPacesRequestsToARateLimitedReceiver(t *testing.T) {
	for _, latency := range []time.Duration{ms, 100 * ms} {
		for _, rate := range []float64{10, 100} {
			tokens, last := rate, time.Duration(0)
			res := simulation{duration: 10 * time.Minute, receiver: func(now time.Duration) (Outcome, time.Duration) {
				tokens, last = min(tokens+(now-last).Seconds()*rate, rate), now
				if tokens < 1 {
					return RateLimited, latency
				}
				tokens--
				return Succeeded, latency
			}}.run()
			check(t, fmt.Sprint(rate, latency), res, res.failureRate() < 0.06 && float64(res.succeeded) > 0.8*600*rate)
		}
	}
}

func TestTimeoutsLowerTheLimit(t *testing.T) {
	hangs := func(time.Duration) (Outcome, time.Duration) { return TimedOut, 15 * time.Second }
	res := simulation{receiver: switching(constant(100*ms), time.Second, hangs), duration: 20 * time.Second}.run()
	check(t, "hangs", res, res.limit == 4)
}
