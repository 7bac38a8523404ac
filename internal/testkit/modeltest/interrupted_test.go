package modeltest

import (
	"context"
	"fmt"
	"html"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestInterruptedRecoveries(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*sequences; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) { newWorld(t, dsn, seed).interruptRecoveries() })
		})
	}
}

// recovery is an endpoint that skips events, and is then recovered while something interferes.
// It has a tenant of its own, because the other checks read every route for each event.
type recovery struct {
	*world
	store    *unsteadyStore
	tenant   *tenant
	path     string
	receiver *receivertest.Receiver
	accepted sync.Map // the IDs of the events that have not arrived yet
	count    atomic.Int64
}

// interruptRecoveries applies each interruption once, in a random order. Afterward every
// accepted event must have arrived, so no job may leave an event out or a hold in place.
func (w *world) interruptRecoveries() {
	r := &recovery{world: w, store: &unsteadyStore{}, tenant: &tenant{uid: "recovering"}, receiver: receivertest.New(w.t, nil)}
	r.restartUnsteady()
	r.tenant.id = w.admin.call("POST", "/api/v1/app", `{"name":"A","uid":%q}`, r.tenant.uid).Get("id").Str
	r.path = "/v1/webhooks/" + w.admin.call("POST", "/v1/webhooks", `{"url":%q,"tenant_id":%q}`, r.receiver.URL, r.tenant.id).Get("id").Str
	interruptions := []func(){r.withPublishers, r.withLostStep, r.withCancellation, r.withRestart, r.withPause}
	for _, i := range w.random.Perm(len(interruptions)) {
		w.admin.call("PATCH", r.path, `{"enabled":false,"ordering":%q}`, oneOf(w, "none", "sequence", "sequence"))
		for range oneOf(w, 1, 6) { // a step of a job takes 500 events
			r.publishBatch(100)
		}
		interruptions[i]()
		r.requireAllArrived()
	}
}

func (r *recovery) restartUnsteady() {
	r.restart(func(o *engine.Options) {
		r.store.Store = o.Store.(storage.Store)
		o.Store = r.store
	})
}

func (r *recovery) publishBatch(n int) {
	ids := make([]string, n)
	events := make([]string, n)
	for i := range n {
		number := r.count.Add(1)
		ids[i] = fmt.Sprint("recovered-", number)
		events[i] = fmt.Sprintf(`{"id":%q,"type":%q,"tenant_id":%q,"owner":"o%d","data":{}}`, ids[i], openType, r.tenant.id, number%50)
	}
	r.admin.call("POST", "/v1/events/batch", `{"events":[%s]}`, strings.Join(events, ","))
	for _, id := range ids {
		r.accepted.Store(id, true)
	}
}

var hiddenField = regexp.MustCompile(`<input type="hidden" name="(form|once|enable)" value="([^"]*)"`)

// sendAllNow presses the portal's button, and returns the path of the job.
func (r *recovery) sendAllNow() string {
	portal := r.openPortal(r.tenant, []string{"read", "webhooks:manage", mailPermission})
	path := strings.Replace(r.path, "/v1/webhooks", "/portal/endpoints", 1) + "/undelivered"
	_, page := portal.send("GET", path, "")
	form := url.Values{}
	for _, field := range hiddenField.FindAllStringSubmatch(page, -1) {
		form.Set(field[1], html.UnescapeString(field[2]))
	}
	portal.submit(path, form)
	return "/v1/replays/" + r.admin.call("GET", "/v1/replays", "").Get("items.0.id").Str
}

// start recovers the endpoint in one of the ways that the manual describes.
func (r *recovery) start() {
	if oneOf(r.world, true, false) {
		r.sendAllNow()
		return
	}
	r.acceptOffer(r.admin.call("PATCH", r.path, `{"enabled":true}`))
}

func (r *recovery) withPublishers() {
	r.note("send all now while events are published")
	var stopped atomic.Bool
	var publishers sync.WaitGroup
	for range 4 {
		publishers.Go(func() {
			for i := 0; i < 200 && !stopped.Load(); i++ {
				r.publishBatch(1)
			}
		})
	}
	r.store.beforeUpdate.Store(new(func() { r.publishBatch(3) }))
	r.sendAllNow()
	stopped.Store(true)
	publishers.Wait()
}

func (r *recovery) withLostStep() {
	r.note("recover across a failover that loses a step")
	r.store.loseStep.Store(true)
	r.start()
}

func (r *recovery) withCancellation() {
	r.note("send all now, cancel, and send all again")
	release := r.store.blockSteps()
	job := r.sendAllNow()
	r.admin.call("POST", job+"/cancel", "")
	release()
	if state := r.admin.call("GET", job, "").Get("state").Str; state != "cancelled" {
		r.t.Errorf("the canceled job is %s", state)
	}
	r.admin.call("POST", r.path+"/replay", `{"status":"undelivered"}`) // which resumes nothing
}

func (r *recovery) withRestart() {
	r.note("restart during a recovery")
	release := r.store.blockSteps()
	r.start()
	r.restartUnsteady()
	release()
}

func (r *recovery) withPause() {
	r.note("pause during send all now")
	release := r.store.blockSteps()
	r.sendAllNow()
	r.admin.call("PATCH", r.path, `{"paused":true}`)
	release()
	r.settle()
	if !r.admin.call("GET", r.path, "").Get("paused").Bool() {
		r.t.Error("the job has undone a pause")
	}
	r.admin.call("PATCH", r.path, `{"paused":false}`)
}

func (r *recovery) requireAllArrived() {
	r.settle()
	for _, request := range r.receiver.Requests() {
		r.accepted.Delete(request.ID())
	}
	var missing []string
	for id := range r.accepted.Range {
		missing = append(missing, fmt.Sprint(id))
	}
	if len(missing) > 0 {
		r.t.Errorf("%d events, such as %s, have not arrived after: %s", len(missing), slices.Min(missing), r.history[len(r.history)-1])
	}
	r.accepted.Clear()
}

// unsteadyStore passes all calls to the real store, but can delay or lose the steps of jobs.
type unsteadyStore struct {
	storage.Store
	beforeUpdate atomic.Pointer[func()]        // runs once, before an endpoint is changed
	blocked      atomic.Pointer[chan struct{}] // steps wait until it is closed

	// loseStep keeps the next step from the store, but shows its result until the job's next
	// write. That is what a node sees when a standby without the step is promoted.
	loseStep atomic.Bool
	lost     atomic.Pointer[surehook.Replay]
}

func (s *unsteadyStore) blockSteps() (release func()) {
	blocked := make(chan struct{})
	s.blocked.Store(&blocked)
	return func() { close(blocked) }
}

func (s *unsteadyStore) UpdateEndpoint(ctx context.Context, c storage.EndpointChange) (*surehook.Endpoint, error) {
	if before := s.beforeUpdate.Swap(nil); before != nil {
		(*before)()
	}
	return s.Store.UpdateEndpoint(ctx, c)
}

func (s *unsteadyStore) AdvanceReplay(ctx context.Context, step storage.ReplayStep) (*surehook.Replay, error) {
	if blocked := s.blocked.Load(); blocked != nil {
		select {
		case <-*blocked:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	if s.loseStep.Swap(false) {
		job, err := s.Store.GetReplay(ctx, step.ID)
		if err != nil {
			return nil, err
		}
		job.Cursor, job.Scanned, job.Queued = step.Cursor, step.Scanned, job.Queued+int64(len(step.Events))
		s.lost.Store(new(*job))
		return job, nil
	}
	s.lost.Store(nil)
	return s.Store.AdvanceReplay(ctx, step)
}

func (s *unsteadyStore) GetReplay(ctx context.Context, id string) (*surehook.Replay, error) {
	if lost := s.lost.Load(); lost != nil && lost.ID == id {
		return new(*lost), nil
	}
	return s.Store.GetReplay(ctx, id)
}

func (s *unsteadyStore) EndReplay(ctx context.Context, r storage.EndReplayRequest) error {
	s.lost.Store(nil)
	return s.Store.EndReplay(ctx, r)
}
