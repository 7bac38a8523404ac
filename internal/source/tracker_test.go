package source_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openSources(t *testing.T, dsn string) storage.Sources {
	return enginetest.Open(t, dsn)
}

// node is a tracker with one source.
type node struct {
	*source.Tracker
	*source.Status
}

func newNode(store storage.Sources, name string) node {
	tracker := source.NewTracker(source.TrackerOptions{Sources: []source.Config{{Name: name, Type: source.TypeKafka, Tenant: "acme"}},
		Store: store, Shared: true, Logger: slog.New(slog.DiscardHandler)})
	return node{tracker, tracker.Statuses()[name]}
}

func (n node) first(t *testing.T) *source.Summary {
	t.Helper()
	all, err := n.List(t.Context())
	check(t, err)
	return all[0]
}

func (n node) refusals(t *testing.T, name string) []storage.SourceRefusal {
	t.Helper()
	rows, err := n.Refusals(t.Context(), name, surehook.Page{Limit: source.MaxRefusals + 1})
	check(t, err)
	return rows
}

func TestStatusCoversAllNodesAndSurvivesThem(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := openSources(t, dsn)
		a := newNode(store, "orders")
		b := newNode(store, "orders")
		a.Set(source.Running, nil)
		a.Count(source.Counts{Accepted: 3, Skipped: 1})
		b.Count(source.Counts{Accepted: 4, Duplicate: 2})
		b.Set(source.Disconnected, errors.New("no route\x00\xff"))
		b.Warn("no dead letters")
		b.SetLag(9)
		b.Start(t.Context())
		testkit.WaitFor(t, time.Minute, "the other node's report", func() bool { return len(a.first(t).Nodes) == 2 })
		want := source.Counts{Accepted: 7, Duplicate: 2, Skipped: 1}
		if s := a.first(t); s.Counts != want || s.State != source.Disconnected || s.Lag != 9 || s.Warning != "no dead letters" {
			t.Errorf("with two nodes: %+v", s)
		}

		b.Count(source.Counts{Refused: 1})
		b.Stop(t.Context())
		want.Refused++
		if s := a.first(t); s.Counts != want || s.State != source.Running || s.Lag >= 0 || len(s.Nodes) != 1 || !s.Nodes[0].Here {
			t.Errorf("after one stopped: %+v", s)
		}

		a.Start(t.Context())
		a.Stop(t.Context())
		s := newNode(store, "payments").first(t)
		if s.Counts != want || s.State != source.Stopped || s.Tenant != "acme" || !strings.HasPrefix(s.LastError, "no route") || s.LastMessageAt.IsZero() {
			t.Errorf("after both stopped: %+v", s)
		}
	})
}

// unreliable fails some reports before their commit, and some after it.
type unreliable struct {
	storage.Sources
	random *rand.Rand
}

func (u *unreliable) ReportSources(ctx context.Context, reports []storage.SourceReport) error {
	switch u.random.IntN(3) {
	case 0:
		return errors.New("not committed")
	case 1:
		return errors.Join(u.Sources.ReportSources(ctx, reports), errors.New("the response was lost"))
	}
	return u.Sources.ReportSources(ctx, reports)
}

func TestCountsAreExactWhenReportsFail(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := openSources(t, dsn)
		random := rand.New(rand.NewPCG(34, 0))
		n := newNode(&unreliable{store, random}, "orders")
		var want int64
		for step := range 60 {
			more := random.Int64N(5)
			n.Count(source.Counts{Accepted: more})
			want += more
			if n.Flush(t.Context()) == nil && random.IntN(3) == 0 { // the node's row expires
				check(t, store.ExpireSources(t.Context(), storage.SourceRetention{Sources: time.Hour}))
			}
			if got := n.first(t).Counts.Accepted; got != want {
				t.Fatalf("step %d: %d accepted, want %d", step, got, want)
			}
		}
	})
}

func TestNodesListARefusalOnce(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := openSources(t, dsn)
		batch := []source.Refusal{
			{Position: "p\x00", Reason: strings.Repeat("é", 5000), Body: []byte("\x00\xff")},
			{Position: "q"},
			{Position: "q", Body: append(bytes.Repeat([]byte("x"), source.MaxRefusalBody), 'a')},
			{Position: "q", Body: append(bytes.Repeat([]byte("x"), source.MaxRefusalBody), 'b')},
			{Position: "q"},
		}
		var nodes sync.WaitGroup
		var counted atomic.Int64
		for range 4 {
			nodes.Go(func() {
				n := newNode(store, "orders")
				if err := n.Refuse(t.Context(), batch); err != nil {
					t.Error(err)
				}
				_, _, counts := n.Local()
				counted.Add(counts.Refused)
			})
		}
		nodes.Wait()
		n := newNode(store, "orders")
		rows := n.refusals(t, "orders")
		if len(rows) != 4 || counted.Load() != 4 || n.first(t).Counts.Refused != 4 {
			t.Fatalf("%d listed, %d counted by the nodes, %+v", len(rows), counted.Load(), n.first(t))
		}
		if len(rows[0].Body) != source.MaxRefusalBody || rows[0].Size != source.MaxRefusalBody+1 || string(rows[3].Body) != "\x00\xff" {
			t.Errorf("newest %d of %d bytes, oldest %q", len(rows[0].Body), rows[0].Size, rows[3].Body)
		}
	})
}

func TestRefusalsAreBoundedAndRowsExpire(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := openSources(t, dsn)
		ctx := t.Context()
		n := newNode(store, "orders")
		check(t, newNode(store, "payments").Refuse(ctx, []source.Refusal{{Position: "other"}}))
		batch := make([]source.Refusal, source.MaxRefusals+5)
		for i := range batch {
			batch[i].Position = fmt.Sprint(i)
		}
		check(t, n.Refuse(ctx, batch))
		check(t, n.Flush(ctx))
		check(t, store.ExpireSources(ctx, storage.SourceRetention{Sources: time.Hour, Nodes: time.Hour, Refusals: time.Hour}))
		rows := n.refusals(t, "orders")
		if len(rows) != source.MaxRefusals || rows[len(rows)-1].Position != "5" || len(n.refusals(t, "payments")) != 1 {
			t.Fatalf("%d are listed", len(rows))
		}
		_, nodes, err := store.ListSources(ctx, -time.Second)
		check(t, err)
		if len(nodes) != 1 || !nodes[0].Silent {
			t.Errorf("after the timeout: %+v", nodes)
		}

		check(t, store.ExpireSources(ctx, storage.SourceRetention{Sources: time.Hour}))
		if s := n.first(t); len(n.refusals(t, "orders")) != 0 || s.Counts.Refused != int64(len(batch)) {
			t.Errorf("after the refusals expired: %+v", s)
		}
		check(t, n.Refuse(ctx, batch[:1]))
		check(t, store.ExpireSources(ctx, storage.SourceRetention{Refusals: time.Hour}))
		totals, nodes, err := store.ListSources(ctx, time.Hour)
		check(t, err)
		if len(totals)+len(nodes)+len(n.refusals(t, "orders")) != 0 {
			t.Errorf("after the sources expired: %+v, %+v", totals, nodes)
		}
	})
}

func TestWholeWebhooksStayWithinTheBudgetAndAreNotEvicted(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := openSources(t, dsn)
		ctx := t.Context()
		const size = 3 * source.MaxRefusalBody
		id := storage.SourceID{Name: "code", Type: source.TypeWebhook}
		refuse := func(digest string, limits storage.RefusalLimits, want storage.Refused) {
			t.Helper()
			limits.Newest = 1
			row := storage.SourceRefusal{Digest: digest, Body: make([]byte, size), Size: size, Envelope: []byte("{}")}
			got, err := store.AddRefusals(ctx, id, []storage.SourceRefusal{row}, limits)
			check(t, err)
			if got != want {
				t.Errorf("%s: got %+v, want %+v", digest, got, want)
			}
		}
		wantKept := func(digest string, want int) {
			t.Helper()
			row, err := store.Refusal(ctx, id.Name, digest, time.Hour)
			check(t, err)
			if len(row.Body) != want || row.Whole != (want == size) {
				t.Errorf("%s has %d bytes, and whole is %v", digest, len(row.Body), row.Whole)
			}
		}
		twoByBytes := storage.RefusalLimits{WholeBytes: 2 * (size + 2), WholeMessages: 10}
		refuse("a", twoByBytes, storage.Refused{Added: 1})
		refuse("b", twoByBytes, storage.Refused{Added: 1})
		refuse("c", twoByBytes, storage.Refused{Added: 1, NotWhole: 1})
		refuse("d", storage.RefusalLimits{WholeBytes: 10 * size, WholeMessages: 2}, storage.Refused{Added: 1, NotWhole: 1})
		refuse("a", twoByBytes, storage.Refused{})
		digests, err := store.RefusalDigests(ctx, id.Name, time.Hour)
		check(t, err)
		if got := strings.Join(digests, ""); got != "abd" {
			t.Errorf("the list has %s", got)
		}
		wantKept("a", size)
		wantKept("d", source.MaxRefusalBody)

		check(t, store.RemoveRefusals(ctx, id.Name, []string{"a"}))
		refuse("d", twoByBytes, storage.Refused{})
		wantKept("d", size)
		usage, err := store.RefusalUsage(ctx)
		check(t, err)
		if got := usage[id.Name]; got.Bytes != twoByBytes.WholeBytes || got.Messages != 2 {
			t.Errorf("the usage is %+v", got)
		}
	})
}

func TestARestoredStoreShowsNoSourceAsRunning(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		store := openSources(t, dsn)
		orders := storage.SourceID{Name: "orders", Type: source.TypeKafka}
		ofBackup := storage.SourceNode{Source: orders.Name, ID: "former", State: string(source.Running), Lag: 9}
		check(t, store.ReportSources(t.Context(), []storage.SourceReport{{SourceID: orders, Node: ofBackup}}))
		restored := true
		n := node{Tracker: source.NewTracker(source.TrackerOptions{Sources: []source.Config{{Name: orders.Name, Type: orders.Type}},
			Store: store, Shared: true, Restored: func() bool { return restored }})}
		if got := n.first(t); got.State != source.Stopped || got.Lag >= 0 || len(got.Nodes) > 0 {
			t.Errorf("the source is %+v, want it stopped, without a lag or nodes", got)
		}
		restored = false
		if got := n.first(t); len(got.Nodes) != 2 {
			t.Errorf("after resuming, the source has the nodes %+v, want both", got.Nodes)
		}
	})
}
