package demo

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/config"
)

const (
	demoPublishers = 8
	demoSpread     = 4 * time.Second // over which the events are published
	demoLimit      = 29 * time.Second
	holeSubject    = "demo:black-hole" // marks the few events that the black hole gets
	holeEvents     = 2                 // 8 failures in all: one less lets its breaker be
)

var demoWaits = []int{200, 400, 800} // ms; so 4 attempts

// Cmd returns the demo command.
func Cmd(c *kit.CLI) *cobra.Command {
	var keep bool
	var file string
	demo := &cobra.Command{
		Use:   "demo",
		Short: "Run a self-contained demo of signing, delivery and retries",
		Long: `Start a temporary server and a local receiver, then publish sample events to four
endpoints: one succeeds, one fails twice and recovers, one responds with 410, and one
never responds. The receiver verifies every signature independently. The demo exits
with 0 if every delivery has the expected result.

Use --events to publish your own JSON lines, JSON array or indented JSON. An object
with "type" and "data" is sent to POST /v1/events as is. Any other value becomes the
data of a "demo.event".`,
		Example: "  surehook demo\n  surehook demo --events mine.jsonl\n  surehook demo --keep",
		Args:    kit.Exactly(),
		RunE: func(cc *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(cc.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			d := &demo{c: c, keep: keep}
			return d.run(ctx, file)
		},
	}
	demo.Flags().BoolVar(&keep, "keep", false, "keep the server running afterward, and print its URL and API key")
	demo.Flags().StringVar(&file, "events", "", "file of events to publish instead of the samples; - for standard input")
	return demo
}

// demo is one run.
type demo struct {
	c    *kit.CLI
	keep bool

	events []demoEvent
	dir    string
	log    *os.File
	app    *app.App
	api    *client.Client
	rs     *receivers
	hooks  []*demoHook
	shown  kit.Progress

	mu        sync.Mutex
	published map[string]publication // by event id
	promised  int                    // deliveries that the API promised
	refused   []string
	began     time.Time
}

// demoHook is an endpoint of the demo: its receiver, and its id in the API.
type demoHook struct {
	*demoReceiver
	id string
}

// publication is an accepted event.
type publication struct {
	at   time.Time // just before the request
	data [sha256.Size]byte
	hole bool
}

func (d *demo) run(ctx context.Context, file string) (err error) {
	if d.events, err = demoEvents(d.c, file); err != nil {
		return err
	}
	d.published = make(map[string]publication, len(d.events))
	d.shown = d.c.Progress()
	if err := d.start(ctx); err != nil {
		return errors.Join(err, d.stop()) //nolint:contextcheck // the end has its own bound
	}
	defer func() { err = errors.Join(err, d.stop()) }() //nolint:contextcheck // the end has its own bound
	d.intro()
	if err := d.publish(ctx); err != nil {
		return err
	}
	r, err := d.wait(ctx)
	d.shown.End()
	if err != nil {
		return err
	}
	if err := d.report(r); err != nil {
		return err
	}
	if d.keep {
		d.stay(ctx)
	}
	if !r.OK {
		return &kit.ExitError{Code: kit.ExitFailed, Err: kit.ErrSilent}
	}
	return nil
}

// start brings up the receiver, the server and the four endpoints.
func (d *demo) start(ctx context.Context) (err error) {
	if d.rs, err = listenDemo(); err != nil {
		return err
	}
	if d.dir, err = os.MkdirTemp("", "surehook-demo-"); err != nil {
		return err
	}
	if d.log, err = os.OpenFile(filepath.Join(d.dir, "surehook.log"), os.O_CREATE|os.O_WRONLY, 0o600); err != nil {
		return err
	}
	cfg := config.Default()
	cfg.Listen, cfg.Data, cfg.ShutdownGrace = "127.0.0.1:0", d.dir, 5*time.Second
	cfg.AllowNetworks = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	if d.app, err = app.Start(ctx, cfg, app.Options{Version: d.c.Version, Log: d.log}); err != nil {
		return err
	}
	if d.api, err = client.New("http://"+d.app.Addr.String(), d.app.AdminKey); err != nil {
		return err
	}
	for _, r := range d.rs.all {
		h, err := d.register(ctx, r)
		if err != nil {
			return fmt.Errorf("creating endpoint %s: %w", r.name, err)
		}
		d.hooks = append(d.hooks, h)
	}
	return nil
}

// stop takes everything down again; a part that never came up is nil.
func (d *demo) stop() error {
	d.shown.End()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	var errs []error
	if d.rs != nil {
		errs = append(errs, d.rs.close()) // first: a black hole would hold the drain
	}
	if d.app != nil {
		errs = append(errs, d.app.Stop(ctx))
	}
	if d.log != nil {
		errs = append(errs, d.log.Close())
	}
	if d.dir != "" {
		errs = append(errs, os.RemoveAll(d.dir))
	}
	return errors.Join(errs...)
}

// register creates an endpoint through the API.
func (d *demo) register(ctx context.Context, r *demoReceiver) (*demoHook, error) {
	w := client.WebhookInput{Platform: true, URL: d.rs.url(r), Description: "demo: " + r.name,
		Limits: &client.Limits{WaitsMS: demoWaits, Attempts: len(demoWaits) + 1, TimeoutMS: 2000}}
	if r.bare {
		w.Envelope = "payload"
	}
	if r.name == "black-hole" {
		w.Subjects = []string{holeSubject}
	}
	made, err := d.api.CreateWebhook(ctx, w)
	if err != nil {
		return nil, err
	}
	return &demoHook{demoReceiver: r, id: made.ID}, r.trust(made.Secret)
}

// publish sends the events through the API, spread over a few seconds.
func (d *demo) publish(ctx context.Context) error {
	d.began = time.Now()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	next := make(chan demoEvent)
	var wg sync.WaitGroup
	for range demoPublishers {
		wg.Go(func() {
			for ev := range next {
				if err := d.publishOne(ctx, ev); err != nil {
					cancel(err)
					return
				}
			}
		})
	}
	tick := time.NewTicker(min(max(demoSpread/time.Duration(len(d.events)), time.Microsecond), 20*time.Millisecond))
	defer tick.Stop()
	for i, ev := range d.events {
		if len(d.events) < 4000 {
			select {
			case <-tick.C:
			case <-ctx.Done():
			}
		}
		select {
		case next <- ev:
		case <-ctx.Done():
		}
		if i%8 == 0 {
			d.progress()
		}
	}
	close(next)
	wg.Wait()
	d.progress()
	return context.Cause(ctx)
}

func (d *demo) publishOne(ctx context.Context, ev demoEvent) error {
	start := time.Now()
	got, err := d.api.Publish(ctx, ev.Event)
	var problem *client.Problem
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case errors.As(err, &problem) && problem.Status < 500:
		d.refused = append(d.refused, fmt.Sprintf("%s: %s", ev.from, problem.Detail))
		return nil
	case err != nil:
		return fmt.Errorf("publishing %s: %w", ev.from, err)
	case got.Duplicate:
		return nil
	}
	d.published[got.ID] = publication{at: start, data: sha256.Sum256(ev.Data), hole: slices.Contains(ev.Subjects, holeSubject)}
	d.promised += got.Deliveries
	return nil
}

// progress shows where things stand, as the receiver sees them.
func (d *demo) progress() {
	d.mu.Lock()
	published := len(d.published)
	d.mu.Unlock()
	delivered, retried := 0, 0
	for _, h := range d.hooks {
		c := h.counts()
		delivered, retried = delivered+c.delivered, retried+c.retried
	}
	d.shown.Show(fmt.Sprintf("%4.1f s  ", time.Since(d.began).Seconds()),
		fmt.Sprintf("published %d of %d, delivered %d, retries %d", published, len(d.events), delivered, retried))
}

// wait looks until every number is as it must be, or until the time is up.
func (d *demo) wait(ctx context.Context) (*result, error) {
	limit := demoLimit + time.Duration(len(d.events))*time.Millisecond
	poll := time.NewTicker(250*time.Millisecond + time.Duration(len(d.events))*100*time.Microsecond)
	defer poll.Stop()
	for {
		r, err := d.look(ctx)
		if err != nil {
			return nil, err
		}
		if len(r.wrong) == 0 || time.Since(d.began) > limit {
			return r, nil
		}
		d.progress()
		select {
		case <-poll.C:
		case <-ctx.Done():
			return nil, kit.Fail(kit.ExitFailed, "", "interrupted before the demo finished")
		}
	}
}

func (d *demo) intro() {
	o := d.c.Out
	if d.c.JSON {
		return
	}
	types := map[string]bool{}
	for _, ev := range d.events {
		types[ev.Type] = true
	}
	o.Line("%s", o.Paint(kit.Bold, "surehook demo"))
	o.Line("server    http://%s, temporary SQLite database, synced to disk on every publish", d.app.Addr)
	o.Line("receiver  http://%s, verifies every signature independently", d.rs.addr)
	o.Line("events    %d of %s, through POST /v1/events", len(d.events), kit.Plural(len(types), "type", "types"))
	o.Line("")
}

// stay leaves everything running until a signal.
func (d *demo) stay(ctx context.Context) {
	base, o := "http://"+d.app.Addr.String(), d.c.Out
	if d.c.JSON {
		_ = o.Value(map[string]string{"url": base, "console": base + "/console/", "key": d.app.AdminKey, "receiver": "http://" + d.rs.addr, "log": d.log.Name()}) // the verdict is out
	} else {
		o.Line("")
		o.Line("Still running. Press Ctrl-C to stop and delete the temporary data.")
		o.Line("  console    %s/console/    sign in with the API key", base)
		o.Line("  API key    %s", d.app.AdminKey)
		o.Line("  API        %s    documentation %s/docs", base, base)
		o.Line("  receiver   http://%s/good", d.rs.addr)
		o.Line("  log        %s", d.log.Name())
		o.Line("Try:")
		auth := "-H 'Authorization: Bearer " + d.app.AdminKey + "'"
		o.Line(`  curl -s %s/v1/events %s -H 'Content-Type: application/json' -d '{"type":"order.paid","data":{"total":"42.00"}}'`, base, auth)
		o.Line("  curl -s %s/v1/webhooks %s", base, auth)
		o.Line("  curl -s %s/v1/dead-letters %s", base, auth)
	}
	select {
	case <-ctx.Done():
	case err := <-d.app.Failed():
		d.c.Say("surehook: %s", err)
	}
}
