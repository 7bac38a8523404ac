package console

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"net/http"
	"net/url"
	"time"
	"unicode/utf8"

	"github.com/surehook/surehook"
)

// cookie is the name of the site's cookie.
func (s *site) cookie() string {
	if s.portal() {
		return "surehook_portal"
	}
	return "surehook_console"
}

// setCookie gives the browser a token; empty: takes it back. A portal in a frame of
// another site is the one case in which a cookie goes along with requests from
// there; the forms' own token stands behind it.
func (s *site) setCookie(w http.ResponseWriter, token string, lasts time.Duration) {
	s.writeCookie(w, s.cookie(), token, lasts)
}

func (s *site) writeCookie(w http.ResponseWriter, name, token string, lasts time.Duration) {
	c := &http.Cookie{Name: name, Value: token, Path: s.base, HttpOnly: true, SameSite: http.SameSiteStrictMode, MaxAge: int(lasts.Seconds()),
		Secure: s.opt.TLS || s.opt.Public != nil && s.opt.Public.Scheme == "https"}
	if token == "" {
		c.MaxAge = -1
	}
	if s.portal() && len(s.opt.Theme.Frames) > 0 {
		c.SameSite, c.Secure, c.Partitioned = http.SameSiteNoneMode, true, true
	}
	http.SetCookie(w, c)
}

// visit opens a request's session. Live numbers that a page fetches by itself don't
// keep a session that nobody uses.
func (s *site) visit(w http.ResponseWriter, r *http.Request) (*visit, error) {
	var token string
	if c, err := r.Cookie(s.cookie()); err == nil {
		token = c.Value
	}
	n, err := s.logins.Find(r.Context(), s.kind, token)
	if err != nil {
		return nil, err
	}
	if r, err = s.bindTenant(r, n); err != nil {
		return nil, err
	}
	v := &visit{site: s, w: w, r: r, session: n, token: token}
	if err := v.authenticate(); err != nil {
		return nil, err
	}
	if r.Header.Get("X-Surehook-Live") == "" && r.Pattern != "GET "+s.base+"/live" {
		if err := s.logins.Touch(r.Context(), n); err != nil {
			s.log.Warn("failed to record session activity", "session_id", n.ID, "error", err)
		}
	}
	return v, nil
}

// authenticate finds the session's current permissions, and starts a new count against
// the rate limits.
func (v *visit) authenticate() error {
	caller, err := v.svc.AuthenticateSession(v.r.Context(), v.session)
	if err != nil {
		return err
	}
	caller.AllFieldErrors = true // a form marks them all
	caller.Attach(v.r.Context())
	v.caller = caller
	v.key = caller.Key
	return nil
}

// formToken goes with each form: who doesn't hold the session's cookie can't know it.
func formToken(token string) string {
	sum := sha256.Sum256([]byte("form\x00" + token))
	return base64.RawURLEncoding.EncodeToString(sum[:18])
}

var errForm = surehook.Errorf(surehook.Forbidden, "This form came from another site or session. Go back, reload the page and try again.")

// checkForm refuses what doesn't come from a page of this session.
func (v *visit) checkForm() error {
	if v.r.Method == http.MethodGet || v.r.Method == http.MethodHead {
		return nil
	}
	if err := v.origin.Check(v.r); err != nil {
		return errForm
	}
	if err := v.admitForm(); err != nil {
		return err
	}
	if err := v.r.ParseForm(); err != nil {
		return surehook.Errorf(surehook.TooLarge, "The form is malformed or larger than %d KiB.", maxForm>>10)
	}
	if subtle.ConstantTimeCompare([]byte(v.r.PostForm.Get("form")), []byte(formToken(v.token))) != 1 {
		return errForm
	}
	replaceInvalidUTF8(v.r.PostForm)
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
