package session

import (
	"bytes"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/layout"
	"github.com/surehook/surehook/internal/server/console/kit/verdict"
	"github.com/surehook/surehook/internal/server/httperror"
)

// kept is a submitted form that cannot be processed now. Browsers do not cache the page that it came
// from, so this is the only copy of the user's input.
type kept struct {
	To     string
	Token  string // the submitted CSRF token, for a page that has no session to take one from
	Fields []keptField
}

type keptField struct{ Name, Value string }

// keep returns a request's form so that the user can submit it again, or nil if it has no input to
// keep. The form must come from this site, because another site must not choose what the user is asked
// to submit.
func (s *Site) keep(r *http.Request) *kept {
	ours := r.Header.Get("Origin") != "" || r.Header.Get("Sec-Fetch-Site") == "same-origin"
	if r.Method != http.MethodPost || !ours || s.Origin.Check(r) != nil || r.Header.Get("HX-Request") != "" || r.ParseForm() != nil {
		return nil
	}
	k, typed := &kept{To: s.LinkBase(r) + strings.TrimPrefix(r.URL.RequestURI(), s.Base)}, false
	for _, name := range slices.Sorted(maps.Keys(r.PostForm)) {
		switch name {
		case "form":
			k.Token = r.PostForm.Get(name)
			continue
		case "secret", "key", "token", "client_secret", "password", "private_key": // no page may contain these
			return nil
		case "header_value", "new_secret", "access_key_id", "secret_access_key":
			if strings.Join(r.PostForm[name], "") != "" {
				return nil
			}
		case "once":
		default:
			typed = true
		}
		for _, x := range r.PostForm[name] {
			k.Fields = append(k.Fields, keptField{name, x})
		}
	}
	if !typed {
		return nil
	}
	return k
}

// later responds to a form that was submitted after its session ended, and returns false if there is
// nothing to keep. A portal keeps nothing, because its next session may be another tenant's.
func (s *Site) later(w http.ResponseWriter, r *http.Request) bool {
	if s.Portal() {
		return false
	}
	k := s.keep(r)
	if k == nil {
		return false
	}
	s.Render(w, r, http.StatusUnauthorized, "error.html", errorPage{Status: http.StatusUnauthorized, Title: "Your session has expired", Kept: k, SignIn: true,
		Detail: "No changes were made. Sign in using a new tab, then resubmit the form here."})
	return true
}

// ErrNoPage makes a handler respond with the page for unknown paths.
var ErrNoPage = surehook.Errorf(surehook.NotFound, "This page does not exist. Check the URL.")

func (s *Site) newView(r *http.Request, data any) layout.View {
	return layout.View{Prefix: s.Settings.Prefix, Base: s.LinkBase(r), Root: s.Base, Portal: s.Portal(), Theme: s.Settings.Theme, HasLogo: len(s.logo) > 0, Version: s.Settings.Version, Path: r.URL.Path,
		Look: requestLook(r), Return: s.returnURL(r), Posted: r.Method == http.MethodPost && requestTag(r) != "",
		Done: layout.Notes[r.URL.Query().Get("done")], Data: data}
}

// Show responds with a page.
func (v *Visit) Show(name string, data any) error { return v.ShowAs(http.StatusOK, name, data) }

// ShowAs responds with a page and a status.
func (v *Visit) ShowAs(status int, name string, data any) error {
	x := v.sessionView(data)
	// The menu and the labels need more calls, which would fail too.
	mayCall := status < http.StatusInternalServerError && status != http.StatusTooManyRequests
	if mayCall {
		x.Used = v.usedSections()
		x.TenantLabels = v.tenantLabels(data)
	}
	return v.write(v.W, status, name, "layout", x)
}

// Part responds with a part of a page.
func (v *Visit) Part(page, name string, data any) error {
	x := v.sessionView(data)
	if _, ok := data.(tenantLister); ok {
		x.TenantLabels = v.tenantLabels(data)
	}
	return v.write(v.W, http.StatusOK, page, name, x)
}

// Render responds with a page to a visitor without a session.
func (s *Site) Render(w http.ResponseWriter, r *http.Request, status int, name string, data any) {
	if err := s.write(w, status, name, "layout", s.newView(r, data)); err != nil {
		s.Log.Error("failed to render page", "page", name, "error", err)
	}
}

// write renders the whole page before it sends any of it, because a partial page would hide the error.
func (s *Site) write(w http.ResponseWriter, status int, page, name string, x layout.View) error {
	if status >= http.StatusBadRequest {
		x.Done = "" // the URL's note is about a change that succeeded
	}
	var b bytes.Buffer
	if err := s.Pages.Execute(&b, page, name, x); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write(b.Bytes()) // the client may have disconnected
	return nil
}

// errorPage is the data of a failed request's page.
type errorPage struct {
	Status    int
	Title     string
	Detail    string
	RequestID string
	Kept      *kept  // the submitted form, if it can be submitted again
	SignIn    bool   // the user must sign in before submitting it
	SignOut   string // the CSRF token of a session that is refused, and can only be ended

	Verdict *verdict.Card // set if the store is unavailable
}

// fail responds with an error.
func (v *Visit) fail(err error) {
	if errors.Is(err, ErrGone) {
		return
	}
	p := v.describe(err)
	switch {
	case p.Status >= http.StatusInternalServerError:
		p.Kept = v.keep(v.R)
	case p.Status == http.StatusNotFound && v.R.Method == http.MethodPost && !errors.Is(err, ErrNoPage):
		p.Detail = "No changes were made. This item does not exist, or was deleted after you opened the page."
	case errors.Is(err, ErrForm) && v.tagged: // without the tag, the form may be another tenant's
		if p.Kept = v.keep(v.R); p.Kept != nil {
			p.Detail = "No changes were made because the form was opened in an earlier session. You can resubmit it."
		}
	case errors.Is(err, ErrForm) && !v.Portal():
		if p.Kept = v.keep(v.R); p.Kept != nil {
			p.Detail = "No changes were made because the form was opened in a different session. Check who you are signed in as, then resubmit."
		}
	}
	if e := v.ShowAs(p.Status, "error.html", p); e != nil {
		v.Log.Error("failed to render page", "page", "error.html", "error", e)
	}
}

// Refuse responds with an error page to a visitor without a session.
func (s *Site) Refuse(w http.ResponseWriter, r *http.Request, err error) {
	p := s.describe(err)
	s.Render(w, r, p.Status, "error.html", p)
}

func (s *Site) describe(err error) errorPage {
	if p, ok := errors.AsType[*forms.Problem](err); ok {
		return errorPage{Status: p.Status, Title: http.StatusText(p.Status), Detail: p.Detail, RequestID: p.RequestID}
	}
	status := http.StatusInternalServerError
	if e, ok := errors.AsType[*surehook.Error](err); ok {
		status = httperror.StatusOf(e.Code)
		if status != http.StatusInternalServerError {
			return errorPage{Status: status, Title: http.StatusText(status), Detail: e.Message}
		}
	}
	s.Log.Error("failed to render page", "error", err)
	more := " See the server log for details."
	if s.Portal() {
		more = " Try again later."
	}
	return errorPage{Status: status, Title: http.StatusText(status), Detail: "Something went wrong." + more}
}

// sessionView is the view of a page of the session.
func (v *Visit) sessionView(data any) layout.View {
	x := v.newView(v.R, data)
	x.Form = v.form
	x.Key = v.Key
	x.Caller = v.caller
	x.Pause = v.Service.Status.CurrentPause(v.caller)
	x.Live = true
	return x
}

// RenderPart returns a part of a page as text.
func (v *Visit) RenderPart(page, name string, data any) (string, error) {
	var b bytes.Buffer
	err := v.Pages.Execute(&b, page, name, v.sessionView(data))
	return b.String(), err
}
