package console

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/budget"
	"github.com/surehook/surehook/internal/service"
)

const (
	liveEvery = 2 * time.Second
	liveBeat  = 20 * time.Second // proxies close streams on which nothing comes
	liveWrite = 10 * time.Second // a reader that takes nothing for so long is gone
)

// stream sends the overview's numbers whenever they change, until the reader goes,
// its session ends, or the server stops.
func (v *visit) stream() error {
	who := string(v.session.KeyHash) + v.session.Tenant + "\x00" + v.session.Subject
	if !v.places.take(who) {
		return surehook.Errorf(surehook.Unavailable, "Too many pages are receiving live updates. Reload to see the current numbers.")
	}
	defer v.places.leave(who)
	if v.Console.live.Err() != nil {
		return surehook.Errorf(surehook.Stopping, "The server is shutting down. Try again shortly.")
	}
	v.streams.Add(1)
	defer v.streams.Done()
	out := http.NewResponseController(v.w)
	h := v.w.Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("X-Accel-Buffering", "no")
	var last string
	beat := v.now()
	tick := time.NewTicker(liveEvery)
	defer tick.Stop()
	for text, err := v.liveNumbers(); ; text, err = v.nextNumbers() {
		budget.From(v.r.Context()).Release()
		if limited, ok := errors.AsType[*problem](err); ok && limited.Status == http.StatusTooManyRequests {
			text, err = last, nil // the next round may get its turn
		}
		if err != nil {
			text = "event: over\ndata: \n\n" // the page looks for itself why
		}
		if text == last {
			text = ""
			if v.now().Sub(beat) >= liveBeat {
				text = ": here\n\n"
			}
		} else {
			last = text
		}
		if text != "" {
			beat = v.now()
			if out.SetWriteDeadline(time.Now().Add(liveWrite)) != nil {
				return errGone
			}
			if _, err := fmt.Fprint(v.w, text); err != nil || out.Flush() != nil { //nolint:gosec // html/template made the text
				return errGone
			}
		}
		if err != nil {
			return errGone
		}
		select {
		case <-tick.C:
		case <-v.r.Context().Done():
			return errGone
		case <-v.Console.live.Done():
			return errGone
		}
	}
}

// nextNumbers is liveNumbers after checking that the session is still valid.
func (v *visit) nextNumbers() (string, error) {
	if _, err := v.logins.Find(v.r.Context(), v.kind, v.token); err != nil {
		return "", err
	}
	if err := v.authenticate(); err != nil {
		return "", err
	}
	return v.liveNumbers()
}

// liveNumbers is the overview's part as an event.
func (v *visit) liveNumbers() (string, error) {
	st, err := call(v, v.svc.GetOverview, service.GetOverviewRequest{Age: int(liveEvery.Milliseconds() / 2)})
	if err != nil {
		return "", err
	}
	x := v.view(v.r, standing(st))
	x.Form, x.Key, x.Live = formToken(v.token), v.key, true
	var b bytes.Buffer
	if err := v.pages.execute(&b, "overview.html", "numbers", x); err != nil {
		return "", err
	}
	return "event: numbers\ndata: " + strings.ReplaceAll(strings.TrimSpace(b.String()), "\n", "\ndata: ") + "\n\n", nil
}
