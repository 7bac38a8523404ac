// Package localgh is the provider local-gh: it looks for events of pull requests
// through the GitHub CLI gh of whoever runs surehook, and as its account.
//
// It guarantees that a look's events are stored before what it has seen is, so that
// none is lost between two looks or by a crash; that a fact has one event id however
// often it is read, so that none comes twice; that a subject is looked at once for
// all sentinels on it, by one node; and that nothing a sentinel says is ever read by
// a shell or taken for an option.
package localgh

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/sentinel"
	"github.com/surehook/surehook/internal/sentinel/github"
)

// Slug is the provider's name.
const Slug = sentinel.LocalGH

// Options of the provider. Polls and Publish are required.
type Options struct {
	Command string // gh, by its path or its name on PATH; "off": none
	Environ func() []string
	Polls   storage.Polls
	Publish func(ctx context.Context, events ...surehook.Event) ([]engine.Receipt, error) // engine.Engine.Enqueue
	// Report tells what became of a sentinel's watch: broken when somebody has to do
	// something; "": all is well again. nil: nobody hears.
	Report func(ctx context.Context, sentinel string, broken bool, message string) error
	Every  time.Duration // between looks at a subject; a minute
	Now    func() time.Time
	Logger *slog.Logger

	Repositories *github.Repositories // the platform's
}

// Provider looks at GitHub. Start it, and stop it.
type Provider struct {
	readiness recentReadiness

	opt    Options
	gh     tool
	log    *slog.Logger
	wake   chan struct{}
	cancel context.CancelFunc
	done   sync.WaitGroup

	claiming  sync.Mutex               // orders the loop's claims with saves, and guards reclaimed; taken before mu
	reclaimed map[string]*storage.Poll // the loop's claims of subjects that this node was already polling

	mu      sync.Mutex
	looking map[string]chan struct{} // subjects that this node looks at right now; closed when that is over
}

var (
	_ sentinel.Provider   = (*Provider)(nil)
	_ sentinel.TypeLister = (*Provider)(nil)
)

const (
	atOnce    = 4 // looks of one node
	hold      = 10 * time.Minute
	maxWait   = 15 * time.Minute // between looks that fail
	idle      = 30 * time.Second // between questions for polls that other nodes have made
	failOften = 5                // looks in a row that make a passing trouble a lasting one
)

// New makes a provider.
func New(opt Options) *Provider {
	if opt.Logger == nil {
		opt.Logger = slog.New(slog.DiscardHandler)
	}
	if opt.Now == nil {
		opt.Now = time.Now
	}
	if opt.Environ == nil {
		opt.Environ = func() []string { return nil }
	}
	if opt.Every == 0 {
		opt.Every = time.Minute
	}
	return &Provider{opt: opt, log: opt.Logger, wake: make(chan struct{}, 1), looking: make(map[string]chan struct{}),
		reclaimed: make(map[string]*storage.Poll), gh: tool{command: opt.Command, environ: opt.Environ, now: opt.Now}}
}

// Start begins to look, until Stop.
func (p *Provider) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	p.cancel = cancel
	if p.opt.Command != off {
		p.done.Go(func() { p.loop(ctx) })
	}
}

// Stop ends what is being looked at; it is looked at again later.
func (p *Provider) Stop(context.Context) error {
	if p.cancel != nil {
		p.cancel()
		p.done.Wait()
	}
	return nil
}

const off = "off"

var errOff = &trouble{message: "local-gh is disabled by --gh-command off", lasting: true}

// Slug implements sentinel.Provider.
func (p *Provider) Slug() string { return Slug }

// DefaultTypes implements sentinel.Provider.
func (p *Provider) DefaultTypes(string) []string { return sentinel.LocalGHTypes() }

// EventTypes implements sentinel.TypeLister.
func (p *Provider) EventTypes() []sentinel.EventType { return sentinel.GitHubTypes(Slug) }

// Readiness implements sentinel.Provider. GitHub isn't asked.
func (p *Provider) Readiness(ctx context.Context) sentinel.Readiness {
	err := p.ready(ctx)
	if err == nil {
		return sentinel.Readiness{Ready: true}
	}
	r := sentinel.Readiness{Reason: err.Error()}
	switch {
	case errors.Is(err, errMissing):
		r.Setup = []string{"Install the GitHub CLI, https://cli.github.com, on the machine that runs surehook, or set --gh-command to its path.", "Run gh auth login as the user that runs surehook."}
	case errors.Is(err, errLogin):
		r.Setup = []string{"Run gh auth login --hostname " + Host(p.opt.Environ()) + " as the user that runs surehook, or set GH_TOKEN (GH_ENTERPRISE_TOKEN for GitHub Enterprise Server) in its environment."}
	case errors.Is(err, errOff):
		r.Setup = []string{"Start surehook with --gh-command gh."}
	default:
		r.Setup = []string{"For details, run gh auth status as the user that runs surehook."}
	}
	return r
}

func (p *Provider) ready(ctx context.Context) error {
	if p.opt.Command == off {
		return errOff
	}
	return p.gh.ready(ctx)
}

// Handle implements sentinel.Provider.
func (p *Provider) Handle(w sentinel.Watch) (string, error) {
	if w.Tenant != "" || w.Partner != "" {
		return "", errors.New("local-gh uses the operator's GitHub account, so only platform keys can use it")
	}
	if p.opt.Command == off {
		return "", errOff
	}
	for _, s := range w.Subjects {
		if _, err := parseTarget(s); err != nil {
			return "", err
		}
	}
	handle := strings.Join(append([]string{w.Sentinel}, w.Subjects...), " ")
	if len(handle) > maxHandle {
		return "", errors.New("too many subjects for one local-gh sentinel; split them across several")
	}
	return handle, nil
}

// CreateWatch implements sentinel.Provider. It looks at each pull request once, so
// that one which isn't there is refused now.
func (p *Provider) CreateWatch(ctx context.Context, w sentinel.Watch) error {
	for _, subject := range w.Subjects {
		t, err := parseTarget(subject)
		if err != nil {
			return err
		}
		t.host = Host(p.opt.Environ())
		raw, err := p.firstState(ctx, t, w.Terminal)
		if err == nil {
			err = p.opt.Polls.WatchPoll(ctx, Slug, t.subject, w.Sentinel, raw, p.opt.Every)
		}
		if err != nil {
			return err
		}
	}
	p.poke()
	return nil
}

const maxHandle = 4 << 10

// CancelWatch implements sentinel.Provider.
func (p *Provider) CancelWatch(ctx context.Context, handle string) error {
	id, subjects := watchOf(handle)
	var errs []error
	for _, s := range subjects {
		errs = append(errs, p.opt.Polls.UnwatchPoll(ctx, Slug, s, id))
	}
	return errors.Join(errs...)
}

// watchOf reads what Handle gave.
func watchOf(handle string) (id string, subjects []string) {
	words := strings.Fields(handle)
	if len(words) == 0 {
		return "", nil
	}
	return words[0], words[1:]
}

// Poll implements sentinel.Provider.
func (p *Provider) Poll(ctx context.Context, handle string) (int, error) {
	if p.opt.Command == off {
		return 0, errOff
	}
	_, subjects := watchOf(handle)
	n := 0
	var errs []error
	for _, s := range subjects {
		found, err := p.now(ctx, s)
		n += found
		errs = append(errs, err)
	}
	return n, errors.Join(errs...)
}

// now looks at a subject at once, or waits for the look that is under way.
func (p *Provider) now(ctx context.Context, subject string) (int, error) {
	for !p.begin(subject) {
		p.mu.Lock()
		over := p.looking[subject]
		p.mu.Unlock()
		if over == nil {
			continue
		}
		select {
		case <-over:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
	defer p.poke()
	defer p.end(ctx, subject)
	polls, _, err := p.opt.Polls.ClaimPolls(ctx, Slug, []string{subject}, hold, 1)
	if err != nil || len(polls) == 0 {
		return 0, err
	}
	return p.look(ctx, polls[0])
}

// look looks at one subject, publishes what is new, and stores how far it came, in
// this order: what is lost by a crash between is read again, under the same ids.
func (p *Provider) look(ctx context.Context, poll *storage.Poll) (int, error) {
	was := poll.Error
	from := poll.State
	result, err := p.try(ctx, poll)
	if ctx.Err() != nil {
		return result.events, ctx.Err() // the claim runs out
	}
	// A poll that read everything it is allowed to has succeeded, with a warning.
	restricted := result.progressed && lasting(err)
	poll.Error = ""
	if err != nil {
		poll.Error = err.Error()
	}
	if err == nil || restricted {
		poll.Failures = 0
	} else {
		poll.Failures++
	}
	wait := p.opt.Every
	if err != nil && (!result.progressed || rateLimited(err)) {
		wait = p.backOff(poll.Failures, err)
	}
	saved, serr := p.save(ctx, poll, from, wait)
	if serr != nil {
		return result.events, errors.Join(err, serr)
	}
	// A restriction is reported each time, for the sentinels that have joined the poll since.
	if saved && (poll.Error != was || restricted) || poll.Failures == failOften {
		p.report(ctx, poll, lasting(err) && !restricted || poll.Failures >= failOften)
	}
	if restricted {
		return result.events, nil
	}
	return result.events, err
}

// backOff is how long to wait after failures in a row.
func (p *Provider) backOff(failures int, err error) time.Duration {
	wait := min(p.opt.Every<<min(failures-1, 10), max(maxWait, p.opt.Every))
	if t, ok := errors.AsType[*trouble](err); ok && !t.until.IsZero() {
		wait = max(t.until.Sub(p.opt.Now()), time.Second)
	}
	return wait
}

func (p *Provider) report(ctx context.Context, poll *storage.Poll, broken bool) {
	if p.opt.Report == nil {
		return
	}
	for _, id := range poll.Sentinels {
		if rerr := p.opt.Report(ctx, id, broken, poll.Error); rerr != nil {
			p.log.Warn("cannot update sentinel status", "sentinel_id", id, "error", rerr)
		}
	}
}

// outcome is what a poll achieved.
type outcome struct {
	events     int  // that were new
	progressed bool // the subject was read, though some of its lists may have failed
}

// try is one look. State is the new one only if its events are stored.
func (p *Provider) try(ctx context.Context, poll *storage.Poll) (outcome, error) {
	t, err := parseTarget(poll.Subject)
	if err != nil {
		return outcome{}, &trouble{message: err.Error(), lasting: true}
	}
	before, err := readOrigin(poll.State)
	if err != nil {
		return outcome{}, err
	}
	t.host = before.Host
	current, err := before.locate(ctx, &p.gh, t)
	if refusedWith(err, http.StatusNotFound) {
		return p.gone(ctx, poll, t, before, err)
	}
	if err == nil {
		t, err = p.follow(ctx, poll, t, current.Repository)
	}
	if err != nil {
		return outcome{}, err
	}
	events, next, readErr := lookAt(ctx, &p.gh, t, poll.State)
	if next == nil {
		return outcome{}, readErr
	}
	if current.Repository.Archived && !before.Repository.Archived {
		ev, err := endEvent(github.End{Repository: current.Repository, Number: t.number})
		if err != nil {
			return outcome{}, err
		}
		events = append(events, ev)
	}
	n, err := p.publish(ctx, events)
	if err != nil {
		return outcome{events: n}, err
	}
	raw, err := current.storeWith(next)
	if err != nil {
		return outcome{events: n}, err
	}
	poll.State = raw
	return outcome{events: n, progressed: true}, readErr
}

// publish stores events and counts the new ones. One that was stored before, even
// with other words (a comment was edited since), is no error.
func (p *Provider) publish(ctx context.Context, events []surehook.Event) (int, error) {
	n := 0
	for part := range slices.Chunk(events, 100) {
		rs, err := p.opt.Publish(ctx, part...)
		if err != nil {
			return n, fmt.Errorf("cannot store events: %w", err)
		}
		for i, r := range rs {
			switch code := surehook.CodeOf(r.Err); {
			case r.Err == nil && !r.Duplicate:
				n++
			case r.Err == nil, code == surehook.Conflict:
			case code == surehook.InvalidRequest, code == surehook.TooLarge:
				p.log.Error("cannot store GitHub event", "event_id", part[i].ID, "error", r.Err)
			default:
				return n, fmt.Errorf("cannot store events: %w", r.Err)
			}
		}
	}
	return n, nil
}
