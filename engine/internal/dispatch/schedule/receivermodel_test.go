package schedule

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	ms           = time.Millisecond
	modelTimeout = 15 * time.Second // of the standard profile

	connectionRefused = -1 // in place of a status
)

// capacityKind is how a simulated receiver limits its load.
type capacityKind string

const (
	unlimited   capacityKind = "unlimited"
	rejecting   capacityKind = "rejecting"    // a fixed number of workers, and an error beyond them
	queueing    capacityKind = "queueing"     // a fixed number of workers behind a queue
	tokenBucket capacityKind = "token bucket" // a rate quota that refills continuously
	fixedWindow capacityKind = "fixed window" // a rate quota that resets every second
)

// receiverModel describes a simulated receiver.
type receiverModel struct {
	kind       capacityKind
	median     time.Duration // of the service time
	sigma      float64       // of its logarithm
	rtt        time.Duration
	workers    int
	quota      float64 // requests per second
	burst      float64 // seconds of quota that a token bucket holds
	status     int     // of a rejection
	retryAfter time.Duration

	errorRate   float64 // independent of load
	fastErrors  bool
	errorStatus int // 0 means any of 500, 502, 503 and 504
	hangRate    float64
	coldStart   time.Duration // added when no warm instance is idle

	changeAt       time.Duration
	latencyFactor  float64 // from changeAt on; 0 means no change
	capacityFactor float64
	outage         time.Duration // from changeAt
	outageResponse response      // by default, a 502
}

// workload is a receiver with the events that are published to it.
type workload struct {
	receiverModel
	seed     uint64
	nodes    int
	rate     float64       // events per second
	period   time.Duration // between bursts; 0 means Poisson arrivals
	duration time.Duration
	events   int // after which publishing ends; 0 means no limit
	// handshake is the time that a node needs for each new connection. It opens one at a time.
	handshake time.Duration
}

func (w workload) String() string {
	return fmt.Sprintf("seed %d: %d nodes, %.1f/s, period %s, for %s, %+v", w.seed, w.nodes, w.rate, w.period, w.duration, w.receiverModel)
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// dice draws the parameters of a workload.
type dice struct{ *rand.Rand }

func (d dice) chance(p float64) bool             { return d.Float64() < p }
func (d dice) between(low, high float64) float64 { return low + d.Float64()*(high-low) }
func (d dice) logBetween(low, high float64) float64 {
	return math.Exp(d.between(math.Log(low), math.Log(high)))
}

func oneOf[T any](d dice, values ...T) T { return values[d.IntN(len(values))] }

// drawWorkload returns the workload of a seed. It lasts for at least 30 s and 3,000
// events, so that a percentage of failures is more than the first burst.
func drawWorkload(seed uint64) workload {
	d := dice{rand.New(rand.NewPCG(seed, 1))}
	w := workload{receiverModel: drawReceiver(d), seed: seed, nodes: oneOf(d, 1, 1, 2, 3, 4)}
	w.rate = d.logBetween(5, 300)
	if w.kind != unlimited {
		w.rate = w.capacity() * d.logBetween(0.3, 3)
	}
	w.duration = max(30*time.Second, seconds(3000/min(w.rate, w.capacity())), 60*w.meanService())
	w.period = oneOf(d, 0, 0, w.duration/10, w.duration)
	w.changeAt = seconds(w.duration.Seconds() * d.between(0.2, 0.6))
	switch d.IntN(10) {
	case 0:
		w.latencyFactor = min(d.logBetween(0.25, 16), 3/w.meanService().Seconds())
	case 1:
		w.capacityFactor = d.logBetween(0.25, 4)
	case 2:
		w.outage = seconds(d.between(1, 5))
	}
	return w
}

func drawReceiver(d dice) receiverModel {
	m := receiverModel{
		kind:   oneOf(d, unlimited, unlimited, unlimited, rejecting, rejecting, rejecting, queueing, queueing, tokenBucket, fixedWindow),
		median: seconds(d.logBetween(0.005, 2)),
		sigma:  d.between(0.02, 0.9),
		rtt:    seconds(d.logBetween(0.001, 0.1)),
	}
	switch m.kind {
	case unlimited:
		if d.chance(0.25) {
			m.coldStart = seconds(d.between(0.3, 3))
		}
	case rejecting, queueing:
		m.workers = max(int(min(d.logBetween(1, 200), 400*m.meanService().Seconds())), 1)
		m.status = oneOf(d, 503, 503, 429, 502, 500)
	default:
		m.quota = math.Round(d.logBetween(2, 200))
		m.burst = d.logBetween(0.5, 3)
		m.status = oneOf(d, 429, 429, 429, 503)
		m.retryAfter = oneOf(d, 0, time.Second)
	}
	if d.chance(0.5) {
		m.errorRate = d.between(0, 0.2)
		m.fastErrors = d.chance(0.5)
	}
	if d.chance(0.15) {
		m.hangRate = d.between(0, 0.05)
	}
	return m
}

func (m receiverModel) meanService() time.Duration {
	return seconds(m.median.Seconds() * math.Exp(m.sigma*m.sigma/2))
}

// capacity returns the requests per second that the receiver serves before any change.
func (m receiverModel) capacity() float64 {
	switch m.kind {
	case unlimited:
		return math.Inf(1)
	case rejecting, queueing:
		return float64(m.workers) / (m.meanService() + m.rtt).Seconds()
	}
	return m.quota
}

// response is the result of a simulated request.
type response struct {
	status     int // 0 is a timeout
	took       time.Duration
	retryAfter time.Duration
	byLoad     bool // a failure that a lower load would have avoided
}

// receiverState is a running receiverModel.
type receiverState struct {
	receiverModel
	random   dice
	busy     []time.Duration // when each busy worker or instance becomes free, ascending
	warm     int             // instances that have been started
	tokens   float64
	refilled time.Duration
}

func (m receiverModel) start(seed uint64) *receiverState {
	return &receiverState{receiverModel: m, random: dice{rand.New(rand.NewPCG(seed, 2))}, refilled: -time.Hour}
}

// factor returns a change's multiplier at a time.
func (r *receiverState) factor(now time.Duration, f float64) float64 {
	if f == 0 || now < r.changeAt {
		return 1
	}
	return f
}

func (r *receiverState) handle(now time.Duration) response {
	if now >= r.changeAt && now < r.changeAt+r.outage {
		return cmp.Or(r.outageResponse, response{status: 502, took: r.rtt})
	}
	if r.random.chance(r.hangRate) {
		return response{took: modelTimeout}
	}
	status := 200
	if r.random.chance(r.errorRate) {
		status = cmp.Or(r.errorStatus, oneOf(r.random, 500, 502, 503, 504))
	}
	if status != 200 && r.fastErrors {
		return response{status: status, took: r.rtt}
	}
	service := seconds(r.median.Seconds() * math.Exp(r.sigma*r.random.NormFloat64()) * r.factor(now, r.latencyFactor))
	wait, admitted := r.admit(now, service)
	if !admitted {
		return response{status: r.status, took: r.rtt, retryAfter: r.retryAfter, byLoad: true}
	}
	if took := wait + service + r.rtt; took < modelTimeout {
		return response{status: status, took: took}
	}
	return response{took: modelTimeout, byLoad: r.kind == queueing && service+r.rtt < modelTimeout}
}

// admit applies the receiver's capacity, and returns how long the request waits.
func (r *receiverState) admit(now, service time.Duration) (wait time.Duration, admitted bool) {
	scale := r.factor(now, r.capacityFactor)
	if r.quota > 0 {
		return 0, r.takeToken(now, max(r.quota*scale, 1))
	}
	idle, _ := slices.BinarySearch(r.busy, now+1)
	r.busy = r.busy[idle:]
	workers := max(int(float64(r.workers)*scale), 1)
	switch {
	case r.kind == unlimited:
		if len(r.busy) == r.warm {
			r.warm++
			wait = r.coldStart
		}
	case len(r.busy) < workers:
	case r.kind == rejecting:
		return 0, false
	default: // a worker also serves requests that the sender has abandoned
		wait = r.busy[len(r.busy)-workers] - now
	}
	i, _ := slices.BinarySearch(r.busy, now+wait+service)
	r.busy = slices.Insert(r.busy, i, now+wait+service)
	return wait, true
}

func (r *receiverState) takeToken(now time.Duration, quota float64) bool {
	if r.kind == tokenBucket {
		r.tokens = min(r.tokens+(now-r.refilled).Seconds()*quota, max(r.burst*quota, 1))
	} else if now/time.Second != r.refilled/time.Second {
		r.tokens = quota
	}
	r.refilled = now
	if r.tokens < 1 {
		return false
	}
	r.tokens--
	return true
}
