package expr

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit"
)

var largeData = `{"s":"` + strings.Repeat("a", 500_000) + `","l":[` + strings.Repeat("1,", 5000) + `1]}`

func inLoops(body string) string { return `event.data.l.map(a, event.data.l.filter(b, ` + body + `))` }

var doubledMap = `[1]` + strings.Repeat(`.map(a, {"a": a, "b": a, "c": a})`, 25)

var expensive = map[string]string{
	"loops":           inLoops(`false`),
	"errors":          inLoops(`1 / 0 == 1 && false`),
	"missing fields":  inLoops(`event.data.x && false`),
	"long keys":       inLoops(`event.data[event.data.s] && false`),
	"map literals":    inLoops(`{"a": a, "b": b, "c": {}}.a == 0`),
	"equality":        inLoops(`event.data != event.data`),
	"membership":      inLoops(`2 in event.data.l`),
	"time zones":      inLoops(`event.timestamp.getHours("Europe/Paris") < 0 && false`),
	"presets":         inLoops(`teams(event) == {}`),
	"split":           inLoops(`event.data.s.split("") == []`),
	"replace":         `event.data.s.replace("", event.data.s)`,
	"join":            `event.data.l.map(a, "").join(event.data.s)`,
	"indexOf":         `event.data.s.indexOf(event.data.s.substring(250000) + "b")`,
	"matches":         `event.data.s.matches("(a?){400}b")`,
	"string doubling": `["aaaaaaaa"]` + strings.Repeat(`.map(a, a + a + a)`, 25),
	"list doubling":   `[[1]]` + strings.Repeat(`.map(a, a + a + a)`, 25),
	"shared values":   doubledMap + ` == ` + doubledMap,
	"slice":           inLoops(`event.data.l.slice(0, 5000) == []`),
	"reverse":         inLoops(`event.data.l.reverse() == []`),
	"range":           `lists.range(9223372036854775807)`,
	"ranges":          inLoops(`size(lists.range(100000)) == 0`),
	"flatten":         `[[1]]` + strings.Repeat(`.map(a, [a, a, a, a])`, 20) + `.flatten(99).size()`,
	"distinct":        `lists.range(50000).distinct().size()`,
	"distinct trees":  `[` + doubledMap + `, ` + doubledMap + `].distinct().size()`,
	"sort":            `event.data.l.map(a, event.data.s).sort().size()`,
	"sortBy":          `event.data.l.sortBy(a, event.data.s).size()`,
	"sets":            `sets.intersects(lists.range(5000).map(a, -1), event.data.l)`,
	"sets of text":    `event.data.l.map(a, event.data.s).hasAny([event.data.s.substring(1) + "b"])`,
	"greatest":        inLoops(`math.greatest(event.data.l) == 0`),
	"unwrap":          `cel.bind(o, event.data.l.map(a, optional.of(a)), event.data.l.map(a, size(o.unwrapOpt())))`,
	"merge":           `cel.bind(m, event.data.l.transformMap(i, v, v), event.data.l.map(a, size(m.merge(m))))`,
	"map entries":     `cel.bind(m, event.data.l.transformMap(i, v, v), event.data.l.map(a, size([1].transformMapEntry(i, v, m))))`,
	"two variables":   `cel.bind(m, {event.data.s: 1}, event.data.l.map(a, m.all(k, v, true)))`,
	"truncate":        inLoops(`event.data.s.truncate(499999) == ""`),
	"default":         inLoops(`default(event.data[event.data.s], false)`),
	"nulls":           inLoops(`dyn(null) > 1 && false`),
	"json.decode":     `cel.bind(j, json.encode(event.data.l), event.data.l.map(a, size(json.decode(j))))`,
	"base64.decode":   inLoops(`size(base64.decode(event.data.s)) == 0`),
	"format":          `"%s".format(` + doubledMap + `)`,
}

func TestExpensiveExpressionsReachTheCostLimit(t *testing.T) {
	testkit.SkipUnderRace(t, "it measures a cost")
	for name, source := range expensive {
		if got := try(t, Transform, source, largeData); !errors.Is(got.Failure, errCost) {
			t.Errorf("%s: %v", name, got.Failure)
		}
	}
}

func TestOrdinaryExpressionsHandleLargeEvents(t *testing.T) {
	testkit.SkipUnderRace(t, "it measures a cost")
	for _, source := range []string{`event`, `slack(event)`, `event.data.l.map(n, {"n": n + 1})`, `event.data.s.lowerAscii().contains("b")`,
		`event.data.l.transformMap(i, v, v).size()`, `event.data.l.sort()`, `event.data.merge({"a": 1})`, `event.data.s.truncate(80)`, `event.data.l.hasAny([2, 3])`} {
		if got := try(t, Transform, source, largeData); got.Failure != nil {
			t.Errorf("%s: %v", source, got.Failure)
		}
	}
}

func TestDeepDataIsCopiedButNotTraversed(t *testing.T) {
	deep := strings.Repeat("[", 5000) + strings.Repeat("]", 5000)
	if got := try(t, Transform, `event.data`, deep); string(got.Body) != deep {
		t.Errorf("copying: %v", got.Failure)
	}
	if got := try(t, Filter, `event.data[0] == event.data`, deep); got.Failure == nil || !strings.Contains(got.Failure.Error(), "levels deep") {
		t.Errorf("comparing: %+v", got)
	}
}

func TestCopiesOfAnEventShareTheirParsedData(t *testing.T) {
	var cache dataCache
	first := cache.get(event(order))
	if second := cache.get(event(order)); second != first || second.get() != first.get() {
		t.Error("the data was parsed twice")
	}
	if cache.get(event(`{}`)) == first {
		t.Error("another event with the same ID got this event's data")
	}
}

func TestABusyThrottleBlocksOnlyExpensiveEvaluations(t *testing.T) {
	v, ev := NewEvaluator(), event(largeData)
	cheap := &surehook.Endpoint{Key: 1, Filter: `event.data.l[0] == 2`}
	costly := &surehook.Endpoint{Key: 2, Filter: `event.data.l.exists(n, n == 2)`}
	err := v.throttle.do(t.Context(), scope{}, func() {
		if got, undecided := v.Select([]*surehook.Endpoint{cheap, costly}, ev); len(got) != 1 || got[0] != costly || len(undecided) != 1 {
			t.Errorf("selected %v", got)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := v.Prepare(ctx, costly, ev, true); err == nil {
			t.Error("an expensive filter bypassed the throttle")
		}
	})
	if plan, _ := v.Prepare(t.Context(), costly, ev, true); err != nil || !plan.Skip {
		t.Errorf("got %+v, %v", plan, err)
	}
}

func TestABurstOfCostlyFiltersMovesOutOfFanOut(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		v, ev := NewEvaluator(), event("["+strings.Repeat("0,", 500)+"0]")
		ep, deferred := &surehook.Endpoint{Filter: `1 in event.data`}, 0
		for range 1000 {
			_, undecided := v.Select([]*surehook.Endpoint{ep}, ev)
			deferred += len(undecided)
		}
		if plan, _ := v.Prepare(t.Context(), ep, ev, true); deferred < 900 || deferred == 1000 || !plan.Skip {
			t.Errorf("%d of 1000 were deferred, with the plan %+v", deferred, plan)
		}
	})
}

func TestATenantsBacklogDoesNotDelayAnotherTenant(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		const task = 20 * time.Millisecond
		th, start := newThrottle(), time.Now()
		var backlog sync.WaitGroup
		for range 100 {
			backlog.Go(func() { _ = th.do(t.Context(), scope{tenant: "noisy"}, func() { <-time.After(task) }) })
		}
		synctest.Wait()
		if err := th.do(t.Context(), scope{tenant: "quiet"}, func() {}); err != nil || time.Since(start) > task {
			t.Errorf("waited %v: %v", time.Since(start), err)
		}
		if backlog.Wait(); time.Since(start) < 95*task*scopeShare {
			t.Errorf("the backlog took only %v", time.Since(start))
		}
		<-time.After(time.Minute)
		if synctest.Wait(); len(th.accounts) > 0 {
			t.Error("idle accounts were kept")
		}
	})
}

func BenchmarkCostLimit(b *testing.B) {
	for name, source := range expensive {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				try(b, Transform, source, largeData)
			}
		})
	}
}

func BenchmarkCompile(b *testing.B) {
	fill := func(term string) string { return "[" + strings.Repeat(term+",", (MaxBytes-2)/(len(term)+1)) + "]" }
	for name, source := range map[string]string{
		"typical":     `event.data.total > 100`,
		"map types":   `[1]` + strings.Repeat(`.map(a, {a: a})`, 28),
		"empty maps":  fill(`{}`),
		"comparisons": fill(`[]==[]`),
		"sums":        fill(`1+1+1+1`),
		"indexes":     fill(`{}[1][1][1]`),
		"negations":   fill(`-1- -1`),
		"nesting":     fill(strings.Repeat("[", 25) + strings.Repeat("]", 25)),
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				_, _ = compile(Transform, source) // the time to reject one counts too
			}
		})
	}
}
