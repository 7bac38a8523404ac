package console

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/surehook/surehook/internal/sentinel"
	"github.com/surehook/surehook/internal/service"
)

// watch is a sentinel, with the methods that pages need.
type watch sentinel.View

func (v *visit) getWatch(id string) (watch, error) {
	w, err := call(v, v.svc.GetSentinel, service.ByID{ID: id})
	return watch(w), err
}

func (v *visit) listWatches(in service.ListSentinelsRequest) (service.List[watch], error) {
	l, err := call(v, v.svc.ListSentinels, in)
	return mapItems(service.List[sentinel.View]{Items: l.Sentinels, Next: l.Next}, func(w sentinel.View) watch { return watch(w) }), err
}

// SessionLink is the page of its session.
func (w watch) SessionLink() string { return sessionLink(w.Target.SessionID, w.TenantID, w.PartnerID) }

// Pulled tells that its events wait in a session's inbox.
func (w watch) Pulled() bool { return w.Target.Kind == "session" }

// Name is what a person calls it.
func (w watch) Name() string {
	if w.Label != "" {
		return w.Label
	}
	if len(w.Match) == 0 {
		return w.ID
	}
	if n := len(w.Match) - 1; n > 0 {
		return fmt.Sprintf("%s and %d more", w.Match[0].Subject, n)
	}
	return w.Match[0].Subject
}

// Host is where a webhook's events go, without what is long in it.
func (w watch) Host() string { return endpoint{URL: w.Target.URL}.Host() }

// Address is the callback without secrets.
func (w watch) Address() string { return endpoint{URL: w.Target.URL}.Address() }

// Because says what its status means, and what to do about it.
func (w watch) Because() said { return watchStates[w.Status] }

// Ended tells that nothing matches any more.
func (w watch) Ended() bool { return w.Status == "expired" || w.Status == "orphaned" }

func (s *site) sentinelRoutes() {
	s.page("GET", "/sentinels", (*visit).sentinels)
	s.page("GET", "/sentinels/{id}", func(v *visit) error { return v.showSentinel(http.StatusOK, sentinelPage{}) })
	s.page("POST", "/sentinels/{id}/pause", func(v *visit) error {
		return v.patchSentinel(service.SentinelPatch{Status: new("paused")}, "unwatched")
	})
	s.page("POST", "/sentinels/{id}/resume", func(v *visit) error { return v.patchSentinel(service.SentinelPatch{Status: new("active")}, "watched") })
	s.page("POST", "/sentinels/{id}/secret", func(v *visit) error {
		return v.patchSentinel(service.SentinelPatch{Secret: new(strings.TrimSpace(v.r.PostForm.Get("secret")))}, "secret")
	})
	s.page("POST", "/sentinels/{id}/delete", (*visit).deleteSentinel)
}

// sentinelsPage lists sentinels.
type sentinelsPage struct {
	service.List[watch]
	Query url.Values
	More  string
}

func (v *visit) sentinels() error {
	shown := only(v.r.URL.Query(), "status", "provider", "group", "session", "tenant_id")
	l, err := v.listWatches(service.ListSentinelsRequest{Listing: v.listing(rows), Status: choice(shown.Get("status")), Provider: shown.Get("provider"),
		Group: shown.Get("group"), Session: shown.Get("session"), TenantID: shown.Get("tenant_id")})
	if err != nil {
		return err
	}
	return v.show("sentinels.html", sentinelsPage{l, shown, more(shown, l.Next)})
}

// sentinelPage is one sentinel with what became of its events.
type sentinelPage struct {
	Watch    watch
	Attempts service.List[attempt]
	More     string
	Problem  string            // of the form that was sent
	Problems map[string]string // by field
	Letters  bool              // it has dead letters
}

func (v *visit) showSentinel(status int, p sentinelPage) error {
	var err error
	if p.Watch, err = v.getWatch(v.r.PathValue("id")); err != nil {
		return err
	}
	p.Letters = valueOrZero(p.Watch.DeliveryStatus).Dead > 0
	if p.Attempts, err = v.listAttempts(service.ListWebhookAttemptsRequest{ByWebhook: v.byWebhook(), Listing: v.listing(attemptRows)}); err != nil {
		return err
	}
	p.More = more(nil, p.Attempts.Next)
	return v.showAs(status, "sentinel.html", p)
}

// patchSentinel changes a sentinel. A secret that is refused isn't shown again: it is
// the one thing that has to be typed anew.
func (v *visit) patchSentinel(patch service.SentinelPatch, note string) error {
	id := seg(v.r.PathValue("id"))
	_, err := call(v, v.svc.UpdateSentinel, service.UpdateSentinelRequest{ByID: v.byID(), Body: patch})
	if refused, ok := errors.AsType[*problem](err); ok && refused.Status < 500 && patch.Secret != nil && refused.Status != http.StatusNotFound {
		return v.showSentinel(refused.Status, sentinelPage{Problem: refused.Detail, Problems: fields(refused)})
	}
	if err != nil {
		return err
	}
	return v.redirect("/sentinels/" + id + "?done=" + note)
}

func (v *visit) deleteSentinel() error {
	if !v.sure() {
		return v.showSentinel(http.StatusBadRequest, sentinelPage{Problems: map[string]string{"sure": "Select the checkbox to confirm."}})
	}
	if _, err := call(v, v.svc.DeleteSentinel, v.byID()); err != nil {
		return err
	}
	return v.redirect("/sentinels?done=unwatching")
}
