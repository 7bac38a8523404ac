package overview

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/system/budget"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/status"
)

// Limits on open streams of live numbers: in total, and for one key, tenant or person, so that nobody
// can use them all.
const (
	streamsInAll = 256
	streamsOfOne = 64
)

// places counts the open streams.
type places struct {
	mu  sync.Mutex
	all int
	by  map[string]int
}

func (p *places) take(who string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.all >= streamsInAll || p.by[who] >= streamsOfOne {
		return false
	}
	if p.by == nil {
		p.by = make(map[string]int)
	}
	p.all++
	p.by[who]++
	return true
}

func (p *places) leave(who string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all--
	if p.by[who]--; p.by[who] == 0 {
		delete(p.by, who)
	}
}

const (
	liveEvery = 2 * time.Second
	liveBeat  = 20 * time.Second // proxies close idle streams
	liveWrite = 10 * time.Second // a client that reads nothing for this long is disconnected
)

// stream sends the overview's numbers whenever they change, until the client disconnects, its session
// ends, the numbers cannot be read, or the server stops.
func (s *Streams) stream(v *session.Visit) error {
	who := string(v.Session.KeyHash) + v.Session.Tenant + "\x00" + v.Session.Subject
	if !s.places.take(who) {
		return surehook.Errorf(surehook.Unavailable, "Too many pages are receiving live updates. Reload to see the current numbers.")
	}
	defer s.places.leave(who)
	if s.ctx.Err() != nil {
		return surehook.Errorf(surehook.Stopping, "The server is shutting down. Try again shortly.")
	}
	s.open.Add(1)
	defer s.open.Done()
	out := http.NewResponseController(v.W)
	h := v.W.Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("X-Accel-Buffering", "no")
	var last string
	beat := v.Now()
	tick := time.NewTicker(liveEvery)
	defer tick.Stop()
	for text, err := liveNumbers(v); ; text, err = nextNumbers(v) {
		budget.From(v.R.Context()).Release()
		if limited, ok := errors.AsType[*forms.Problem](err); ok && limited.Status == http.StatusTooManyRequests {
			text, err = last, nil // the next round may get its turn
		}
		if err != nil {
			if code := surehook.CodeOf(err); code != surehook.Unauthorized && code != surehook.Forbidden {
				return session.ErrGone // the page marks its numbers as stale, and reconnects
			}
			text = "event: over\ndata: \n\n" // the page finds out the reason itself
		}
		if text == last {
			text = ""
			if v.Now().Sub(beat) >= liveBeat {
				text = ": here\n\n"
			}
		} else {
			last = text
		}
		if text != "" {
			beat = v.Now()
			if out.SetWriteDeadline(time.Now().Add(liveWrite)) != nil {
				return session.ErrGone
			}
			if _, err := fmt.Fprint(v.W, text); err != nil || out.Flush() != nil {
				return session.ErrGone
			}
		}
		if err != nil {
			return session.ErrGone
		}
		select {
		case <-tick.C:
		case <-v.R.Context().Done():
			return session.ErrGone
		case <-s.ctx.Done():
			return session.ErrGone
		}
	}
}

// nextNumbers is liveNumbers after checking that the session is still valid.
func nextNumbers(v *session.Visit) (string, error) {
	if err := v.Refresh(); err != nil {
		return "", err
	}
	return liveNumbers(v)
}

// liveNumbers renders the overview's numbers as a server-sent event.
func liveNumbers(v *session.Visit) (string, error) {
	st, err := session.Call(v, v.Service.Status.GetOverview, status.GetOverviewRequest{Age: int(liveEvery.Milliseconds() / 2)})
	if err != nil {
		return "", err
	}
	text, err := v.RenderPart("overview.html", "numbers", totals{Webhooks: st.States, Pending: st.Pending, DeadLetters: st.DeadLetters})
	if err != nil {
		return "", err
	}
	return "event: numbers\ndata: " + strings.ReplaceAll(strings.TrimSpace(text), "\n", "\ndata: ") + "\n\n", nil
}

// Streams serves the live numbers of the console and the portal.
type Streams struct {
	ctx    context.Context // ends the streams
	stop   context.CancelFunc
	open   sync.WaitGroup
	places places
}

// NewStreams returns streams that run until Close.
func NewStreams() *Streams {
	ctx, stop := context.WithCancel(context.Background())
	return &Streams{ctx: ctx, stop: stop}
}

// Close ends the streams and waits for them.
func (s *Streams) Close() {
	s.stop()
	s.open.Wait()
}
