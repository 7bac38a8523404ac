package engine_test

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"flag"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/store/sqlite"
)

func TestMain(m *testing.M) {
	// Each check of the model runs an engine on a real file; the command line may ask for more.
	if err := flag.Set("rapid.checks", "30"); err != nil {
		panic(err)
	}
	goleak.VerifyTestMain(pgserver.Suite{M: m})
}

// bed is an engine on a real file, with everything a test wants to watch.
type bed struct {
	*engine.Engine
	t     testing.TB
	store storage.Store
	path  string
	logs  *testkit.Buffer
	opt   engine.Options
	wrap  func(storage.Store) storage.Store // what the engine gets in place of store
	dsn   string                            // set: of the PostgreSQL database that takes the place of the file

	// seesDowntime makes a leap before a start count as downtime. Otherwise the store looks
	// as if a node had run all along.
	seesDowntime bool
	server       bool // the engine is part of a server

	mu    sync.Mutex
	tries []engine.Try
	rung  chan struct{}
	clock time.Duration // added to the real time
}

var masterKey = bytes.Repeat([]byte{7}, 32)

func start(t testing.TB, change ...func(*engine.Options)) *bed {
	t.Helper()
	b := prepare(t, change...)
	b.open()
	return b
}

// prepare is start without the start.
func prepare(t testing.TB, change ...func(*engine.Options)) *bed {
	t.Helper()
	b := &bed{t: t, path: enginetest.MigratedFile(t, t.TempDir()), logs: &testkit.Buffer{}, rung: make(chan struct{}, 1)}
	b.opt = engine.Options{MasterKeys: [][]byte{masterKey}, AllowNetworks: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")},
		Observe: b.observe, Logger: slog.New(slog.NewTextHandler(b.logs, &slog.HandlerOptions{Level: slog.LevelDebug})), Now: b.now}
	b.opt.Entropy = enginetest.Entropy(t) // a restart continues the sequence
	b.opt.Retain = -1                     // a leap deletes no events, unless the test sets a period
	b.opt.SetMonotonic(b.now)
	for _, f := range change {
		f(&b.opt)
	}
	t.Cleanup(func() { b.close() })
	return b
}

func (b *bed) now() time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Now().Add(b.clock)
}

// leap moves the clock that decides what is due. For the engine, that time really passes.
func (b *bed) leap(d time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.clock += d
	if b.dsn != "" {
		b.leapDatabase()
	}
}

func (b *bed) open() {
	b.t.Helper()
	if err := b.tryOpen(); err != nil {
		b.t.Fatal(err)
	}
}

func (b *bed) tryOpen() error {
	var err error
	if b.dsn != "" {
		b.store, err = b.openDatabase()
	} else {
		b.store, err = sqlite.Open(b.t.Context(), b.path, sqlite.Options{Now: b.now, Logger: b.opt.Logger})
	}
	if err != nil {
		return err
	}
	if b.clock != 0 && !b.seesDowntime {
		if err := engine.SaveCheckpoint(b.t.Context(), b.store, b.now()); err != nil {
			return err
		}
	}
	b.opt.Store = b.store
	if b.wrap != nil {
		b.opt.Store = b.wrap(b.store)
	}
	if b.Engine, err = engine.New(b.opt); err != nil {
		return err
	}
	if b.server {
		engineparts.Of(b.Engine).Serve("127.0.0.1:8080", nil)
	}
	return b.Start(b.t.Context())
}

func (b *bed) close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := b.Stop(ctx); err != nil {
		b.t.Error(err)
	}
	if err := b.store.Close(); err != nil {
		b.t.Error(err)
	}
}

// interrupt stops the engine with a deadline that has passed, which cancels whatever is in flight.
func (b *bed) interrupt() {
	b.t.Helper()
	b.StopBackground() // Stop would give it only a second
	ctx, cancel := context.WithDeadline(context.Background(), time.Now())
	defer cancel()
	if err := b.Stop(ctx); err != nil {
		b.t.Error(err)
	}
}

// restart stops and opens again, as a new process would.
func (b *bed) restart() {
	b.t.Helper()
	b.close()
	b.open()
}

func (b *bed) observe(t engine.Try) {
	b.mu.Lock()
	b.tries = append(b.tries, t)
	b.mu.Unlock()
	select {
	case b.rung <- struct{}{}:
	default:
	}
}

func (b *bed) seen() []engine.Try {
	b.mu.Lock()
	defer b.mu.Unlock()
	return append([]engine.Try(nil), b.tries...)
}

// until waits for ok, looking again at every attempt and every few milliseconds.
func (b *bed) until(what string, ok func() bool) {
	b.t.Helper()
	limit := time.NewTimer(time.Minute)
	defer limit.Stop()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for !ok() {
		select {
		case <-b.rung:
		case <-tick.C:
		case <-limit.C:
			b.t.Fatalf("waited a minute: %s\n%s", what, b.logs)
		}
	}
}

// awaitLog waits for a text in the log. Background work often logs after its effect is visible.
func (b *bed) awaitLog(text string) {
	b.t.Helper()
	b.until("the log contains "+text, func() bool { return strings.Contains(b.logs.String(), text) })
}

// runJobs runs background jobs now, one after another.
func (b *bed) runJobs(names ...string) {
	b.t.Helper()
	enginetest.RunJob(b.t, b.Engine, names...)
}

// requireWaiting checks how many deliveries wait for a retry after the attempts made so far.
func (b *bed) requireWaiting(want int64) {
	b.t.Helper()
	enginetest.WaitRecorded(b.t, b.Engine)
	n, err := b.store.PendingCount(b.t.Context())
	b.require(err)
	if n.Waiting != want {
		b.t.Fatalf("the pending deliveries are %+v, want %d waiting", n, want)
	}
}

// idle waits until nothing is pending.
func (b *bed) idle() {
	b.t.Helper()
	b.until("no pending delivery", func() bool {
		n, err := b.store.PendingCount(b.t.Context())
		if err != nil {
			b.t.Fatal(err)
		}
		return n == storage.PendingCount{}
	})
}

// hook registers an endpoint with short waits.
func (b *bed) hook(r *receivertest.Receiver, change ...func(*engine.Webhook)) (*surehook.Endpoint, string) {
	b.t.Helper()
	w := engine.Webhook{URL: r.URL + "/in", Limits: surehook.Limits{
		Waits: []time.Duration{20 * time.Millisecond, 40 * time.Millisecond, 80 * time.Millisecond}, Timeout: time.Minute}}
	for _, f := range change {
		f(&w)
	}
	ep, secret, err := b.CreateWebhook(b.t.Context(), enginetest.Scoped(w), engine.Actor{})
	if err != nil {
		b.t.Fatal(err)
	}
	return ep, secret
}

func (b *bed) publish(typ, data string) engine.Receipt {
	b.t.Helper()
	r, err := b.Publish(b.t.Context(), surehook.Event{Type: typ, Data: []byte(data)})
	if err != nil {
		b.t.Fatal(err)
	}
	return r
}

func (b *bed) deliveries(id string) []surehook.DeliveryView {
	b.t.Helper()
	ev, err := b.store.Event(b.t.Context(), nil, id)
	if err != nil {
		b.t.Fatal(err)
	}
	ds, err := b.store.EventDeliveries(b.t.Context(), ev.Key, surehook.Page{Limit: 100})
	if err != nil {
		b.t.Fatal(err)
	}
	return ds
}

func (b *bed) attempts(ep *surehook.Endpoint) []surehook.Attempt {
	b.t.Helper()
	as, err := b.store.EndpointAttempts(b.t.Context(), ep.Key, surehook.Page{Limit: 1000})
	if err != nil {
		b.t.Fatal(err)
	}
	return as
}

func (b *bed) endpoint(id string) *surehook.Endpoint {
	b.t.Helper()
	ep, err := b.store.Endpoint(b.t.Context(), id)
	if err != nil {
		b.t.Fatal(err)
	}
	return ep
}

// signatures computes what the header must hold, without our own library.
func signature(t testing.TB, secret string, r receivertest.Request) string {
	t.Helper()
	key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, "whsec_"))
	if err != nil {
		t.Fatal(err)
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(r.ID() + "." + r.Get("webhook-timestamp") + "."))
	mac.Write(r.Body)
	return "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

func verify(t testing.TB, secret string, r receivertest.Request) {
	t.Helper()
	if want, got := signature(t, secret, r), r.Get("webhook-signature"); want != got {
		t.Errorf("signature %q, want %q", got, want)
	}
}
