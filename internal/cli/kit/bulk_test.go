package kit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/testkit"
)

// discarder is a bulk command with its server, which refuses a request that names a missing item.
type discarder struct {
	items          map[string]bool
	gone           int
	before         func() error // of each request; may be nil
	stdout, stderr strings.Builder
}

func newDiscarder(n int) (*discarder, []string) {
	d := &discarder{items: map[string]bool{}}
	ids := make([]string, n)
	for i := range ids {
		ids[i] = fmt.Sprintf("item_%d_", i)
		d.items[ids[i]] = true
	}
	return d, ids
}

func (d *discarder) send(ids []string) error {
	if d.before != nil {
		if err := d.before(); err != nil {
			return err
		}
	}
	if i := slices.IndexFunc(ids, func(id string) bool { return !d.items[id] }); i >= 0 {
		return &client.Problem{Status: http.StatusBadRequest, Code: "invalid_request", Detail: "invalid",
			Errors: []client.FieldError{{Path: fmt.Sprintf("ids[%d]", i), Message: "is unknown"}}}
	}
	for _, id := range ids {
		delete(d.items, id)
	}
	d.gone += len(ids)
	return nil
}

// run returns the command's failure, which is zero after a success.
func (d *discarder) run(work func(*BulkRun) error) ExitError {
	c := &CLI{Env: Env{Stdout: &d.stdout, Stderr: &d.stderr}}
	c.Out = c.Output()
	status := func() string { return fmt.Sprintf("%d discarded", d.gone) }
	err := c.Explain(c.RunBulk(Bulk{Status: status, Result: func() error { return c.Print(d.gone, status()) }}, work))
	if e, ok := errors.AsType[*ExitError](err); ok {
		return *e
	}
	return ExitError{Err: err}
}

func (d *discarder) discard(ids []string) ExitError {
	return d.run(func(r *BulkRun) error { return r.InGroups(ids, IDsPerRequest, d.send) })
}

func TestABulkCommandReportsWhatItChangedAndNamesRefusedIDs(t *testing.T) {
	for seed := range uint64(60) {
		random := rand.New(rand.NewPCG(seed, 0))
		d, ids := newDiscarder([]int{1, 99, 100, 101, 250}[seed%5])
		for range random.IntN(3) {
			delete(d.items, ids[random.IntN(len(ids))])
		}
		stale := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return d.items[id] })
		want := len(d.items)
		if len(stale) > 0 && len(ids) <= IDsPerRequest {
			want, stale = 0, stale[:1]
		}
		got := d.discard(append(ids, ids[0]))
		if d.gone != want || want > 0 && d.stdout.String() != fmt.Sprintf("%d discarded\n", want) {
			t.Errorf("seed %d: %d were discarded, with the output %q, want %d", seed, d.gone, &d.stdout, want)
		}
		if (got.Code == ExitUsage) != (len(stale) > 0) || (got.Hint == NothingChanged) != (want == 0) {
			t.Errorf("seed %d: the failure is %+v, with %d refused and %d discarded", seed, got, len(stale), want)
		}
		for _, id := range stale {
			if !strings.Contains(got.Error(), id+": is unknown") {
				t.Errorf("seed %d: the error %q does not name %s", seed, got.Err, id)
			}
		}
	}
}

func TestAnUnfinishedBulkCommandAsksForARepeat(t *testing.T) {
	for name, c := range map[string]struct {
		err       error
		code      int
		uncertain bool // the failed request may have had an effect
	}{
		"a refusal":         {&client.Problem{Status: http.StatusBadRequest, Code: "invalid_request"}, ExitUsage, false},
		"no server":         {&client.ReachError{Cause: &net.OpError{Op: "dial", Err: io.EOF}}, ExitUnavailable, false},
		"a lost connection": {&client.ReachError{Cause: io.EOF}, ExitUnavailable, true},
		"a store failure":   {&client.Problem{Status: http.StatusServiceUnavailable, Code: "store_unavailable"}, ExitUnavailable, true},
		"an interrupt":      {&client.ReachError{Cause: context.Canceled}, ExitFailed, true},
	} {
		for done, output := range map[int]string{0: "", 200: "200 discarded\n"} {
			d, ids := newDiscarder(350)
			d.before = func() error {
				if d.gone == done {
					return c.err
				}
				return nil
			}
			got := d.discard(ids)
			repeat := strings.Contains(got.Hint, RepeatHint)
			if got.Code != c.code || d.stdout.String() != output || repeat != (done > 0 || c.uncertain) || repeat && strings.Contains(got.Hint, NothingChanged) {
				t.Errorf("%s after %d items: the output is %q, and the failure %+v", name, done, &d.stdout, got)
			}
			d.before = nil
			if d.discard(ids); len(d.items) > 0 {
				t.Errorf("%s after %d items: a repeat left %d, want none", name, done, len(d.items))
			}
		}
	}
}

func TestListedItemsThatAreGoneAreNoError(t *testing.T) {
	d, ids := newDiscarder(5)
	delete(d.items, ids[2])
	if got := d.run(func(r *BulkRun) error { return r.WithoutRefused(ids, d.send) }); got.Err != nil || d.gone != 4 {
		t.Errorf("%d were discarded, with the error %v, want 4 and none", d.gone, got.Err)
	}
}

func TestOnlyASlowBulkCommandShowsProgress(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		quick, ids := newDiscarder(250)
		if quick.discard(ids); quick.stderr.Len() > 0 {
			t.Errorf("a quick command printed %q, want nothing", &quick.stderr)
		}
		slow, ids := newDiscarder(250)
		slow.before = func() error {
			<-time.After(time.Minute)
			return nil
		}
		slow.discard(ids)
		for _, want := range []string{"waiting for the server\n", "100 discarded so far\n", "200 discarded so far\n"} {
			if strings.Count(slow.stderr.String(), want) != 1 {
				t.Errorf("the progress is %q, want %q once", &slow.stderr, want)
			}
		}
	})
}
