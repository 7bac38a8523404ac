package traffic

import (
	"testing"
	"time"
)

func TestABurstEndsWhereItsQuietPeriodStarts(t *testing.T) {
	const end = 4700 * time.Millisecond
	var samples []retrySample
	total := retrySample{requests: 7000} // sent before the nodes were ready
	for ; total.at < time.Minute; total.at += retrySampleEvery {
		samples = append(samples, total)
		if burst, over := finishedBurst(samples); over {
			if burst.seconds() != 4.7 || burst.requests() != 47*500 || burst.cpuSeconds() != 2.35 {
				t.Errorf("got %+v, want 23,500 requests in 4.7 s, with 2.35 s of CPU time", burst)
			}
			return
		}
		if total.at >= end {
			total.requests += 5
			continue
		}
		total.requests += 500
		total.cpuMicros += 50_000
	}
	t.Error("the burst never ended")
}
