package session

import (
	"cmp"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/signin"
)

// cookie is the name of the site's cookie.
func (s *Site) cookie() string {
	if s.Portal() {
		return "surehook_portal"
	}
	return "surehook_console"
}

// SetCookie gives the browser a token; empty: takes it back. A portal in a frame of
// another site is the one case in which a cookie goes along with requests from
// there; the forms' own token stands behind it.
func (s *Site) SetCookie(w http.ResponseWriter, token string, lasts time.Duration) {
	s.writeCookieAt(w, s.Base, s.cookie(), token, lasts)
}

func (s *Site) writeCookieAt(w http.ResponseWriter, path, name, token string, lasts time.Duration) {
	c := &http.Cookie{Name: name, Value: token, Path: path, HttpOnly: true, SameSite: http.SameSiteStrictMode, MaxAge: int(lasts.Seconds()),
		Secure: s.Settings.TLS || s.Settings.Public != nil && s.Settings.Public.Scheme == "https"}
	if token == "" {
		c.MaxAge = -1
	}
	if s.Portal() && len(s.Settings.Theme.Frames) > 0 {
		c.SameSite, c.Secure, c.Partitioned = http.SameSiteNoneMode, true, true
	}
	http.SetCookie(w, c)
}

// readCookie returns the token of the browser's session, and the token of its forms.
func (s *Site) readCookie(r *http.Request) (token, form string) {
	c, err := r.Cookie(s.cookie())
	if err != nil {
		return "", ""
	}
	token, inherited, _ := strings.Cut(c.Value, ".")
	return token, cmp.Or(inherited, formToken(token))
}

// portalCookie returns the cookie's value for a new portal session. The session inherits the
// form token of the browser's previous one, so that forms in other tabs still work. That session
// must be live and have the same access: whoever knows its form token then gains nothing.
func (s *Site) portalCookie(r *http.Request, login signin.Login) string {
	token, form := s.readCookie(r)
	previous, err := s.Logins.Find(r.Context(), s.kind, token)
	if err != nil {
		return login.Token
	}
	if previous.Tenant != login.Tenant || !slices.Equal(previous.Permissions, login.Permissions) {
		return login.Token
	}
	return login.Token + "." + form
}

// openVisit opens a request's session. Live numbers that a page fetches by itself don't
// keep a session that nobody uses.
func (s *Site) openVisit(w http.ResponseWriter, r *http.Request) (*Visit, error) {
	v, err := s.findVisit(w, r)
	if err != nil {
		return nil, err
	}
	if err := v.authenticate(); err != nil {
		return nil, err
	}
	if r.Header.Get("X-Surehook-Live") == "" && r.Pattern != "GET "+s.Base+"/live" {
		if err := s.Logins.Touch(r.Context(), v.Session); err != nil {
			s.Log.Warn("failed to record session activity", "session_id", v.Session.ID, "error", err)
		}
	}
	return v, nil
}

// findVisit finds a request's session. The visit cannot call the service until it is authenticated.
func (s *Site) findVisit(w http.ResponseWriter, r *http.Request) (*Visit, error) {
	token, form := s.readCookie(r)
	n, err := s.Logins.Find(r.Context(), s.kind, token)
	if err != nil {
		return nil, err
	}
	tagged := requestTag(r) != ""
	if r, err = s.bindTenant(r, n); err != nil {
		return nil, err
	}
	return &Visit{Site: s, W: w, R: r, Session: n, token: token, form: form, tagged: tagged}, nil
}

// authenticate finds the session's current permissions, and starts a new count against
// the rate limits.
func (v *Visit) authenticate() error {
	caller, err := v.Service.Auth.AuthenticateSession(v.R.Context(), v.Session)
	if err != nil {
		return err
	}
	caller.AllFieldErrors = true // a form marks them all
	caller.Attach(v.R.Context())
	v.caller = caller
	v.Key = caller.Key
	return nil
}

// formToken goes with each form: who doesn't hold the session's cookie can't know it.
func formToken(token string) string {
	sum := sha256.Sum256([]byte("form\x00" + token))
	return base64.RawURLEncoding.EncodeToString(sum[:18])
}

// ErrForm refuses a form that did not come from a page of this session.
var ErrForm = surehook.Errorf(surehook.Forbidden, "This form came from another site or session. Go back, reload the page and try again.")

// checkForm refuses what doesn't come from a page of this session.
func (v *Visit) checkForm(op *operation.Spec) error {
	if v.R.Method == http.MethodGet || v.R.Method == http.MethodHead {
		return nil
	}
	if err := v.Origin.Check(v.R); err != nil {
		return ErrForm
	}
	if err := v.admitForm(op); err != nil {
		return err
	}
	if err := v.R.ParseForm(); err != nil {
		return surehook.Errorf(surehook.TooLarge, "The form is malformed or larger than %d KiB.", MaxForm>>10)
	}
	if subtle.ConstantTimeCompare([]byte(v.R.PostForm.Get("form")), []byte(v.form)) != 1 {
		return ErrForm
	}
	replaceInvalidUTF8(v.R.PostForm)
	return nil
}

// replaceInvalidUTF8 replaces each invalid byte with U+FFFD, because stores hold only UTF-8.
func replaceInvalidUTF8(form url.Values) {
	for _, values := range form {
		for i, value := range values {
			if !utf8.ValidString(value) {
				values[i] = string([]rune(value))
			}
		}
	}
}
