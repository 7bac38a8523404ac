package login

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/signin"
)

// OIDC is the provider that operators may sign in at, beside by key.
type OIDC struct {
	Issuer, ClientID string
	ClientSecret     string // empty: a public client, by PKCE alone
	Scopes           []string
	Rules            []signin.LoginRule // the first that fits counts
	Lasts            time.Duration
	Client           *http.Client // nil: one with the system's roots
}

// Keys are what the rules' sessions ask the API by.
func (o *OIDC) Keys() []*storage.APIKey {
	var out []*storage.APIKey
	for i := range o.Rules {
		o.Rules[i].Bind(o.Issuer, o.ClientID)
		out = append(out, &o.Rules[i].Key)
	}
	return out
}

const (
	providerWait  = 10 * time.Second // for each of the provider's answers
	providerAgain = 5 * time.Second  // after one that failed, before the next look
	loginFor      = 10 * time.Minute // from going to the provider to coming back
	oidcCookie    = "surehook_oidc"

	maxLoggedCause = 1024 // bytes; enough for the names of about 70 claims
)

// provider knows the login provider. It is asked when somebody first signs in: one
// that is down must not keep the server from starting.
type provider struct {
	OIDC
	now      func() time.Time
	callback string

	mu     sync.Mutex
	found  *oidc.Provider
	failed error
	at     time.Time
}

func newProvider(o OIDC, public *url.URL, now func() time.Time) (*provider, error) {
	if public == nil {
		return nil, errors.New("OIDC sign-in requires a public URL for its redirect: set --public-url")
	}
	if o.Client == nil {
		o.Client = &http.Client{}
	}
	client := *o.Client
	client.Timeout = providerWait
	o.Client = &client
	o.Keys()
	return &provider{OIDC: o, now: now, callback: public.JoinPath("console", "oidc", "callback").String()}, nil
}

// Host is what the provider is called on the page.
func (p *provider) Host() string {
	u, err := url.Parse(p.Issuer)
	if err != nil {
		return "your identity provider"
	}
	return u.Host
}

// context is what the provider's library asks with; it outlives a request.
func (p *provider) context(ctx context.Context) context.Context {
	return oidc.ClientContext(ctx, p.Client)
}

// get finds the provider by its issuer, once.
func (p *provider) get() (*oidc.Provider, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.found != nil || p.failed != nil && p.now().Sub(p.at) < providerAgain {
		return p.found, p.failed
	}
	p.found, p.failed = oidc.NewProvider(p.context(context.Background()), p.Issuer) // its keys are fetched again later, by this context
	p.at = p.now()
	return p.found, p.failed
}

func (p *provider) config(found *oidc.Provider) *oauth2.Config {
	return &oauth2.Config{ClientID: p.ClientID, ClientSecret: p.ClientSecret, Endpoint: found.Endpoint(), RedirectURL: p.callback,
		Scopes: append([]string{oidc.ScopeOpenID}, p.Scopes...)}
}

// derive makes one of the values that a login needs from the cookie's.
func derive(seed, what string) string {
	sum := sha256.Sum256([]byte(what + "\x00" + seed))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

func (s *signIn) oidcRoutes() {
	s.Public("GET", "/oidc", s.leave)
	s.Public("GET", "/oidc/callback", s.comeBack)
}

// setLogin keeps what only this browser knows while it is at the provider. It must
// come back with a link from there, so it is Lax.
func (s *signIn) setLogin(w http.ResponseWriter, value string, age int) {
	//nolint:gosec // secure wherever browsers come over TLS
	http.SetCookie(w, &http.Cookie{Name: oidcCookie, Value: value, Path: s.Base + "/oidc", HttpOnly: true, SameSite: http.SameSiteLaxMode, MaxAge: age,
		Secure: s.Settings.Public.Scheme == "https"})
}

// leave sends somebody to the provider.
func (s *signIn) leave(w http.ResponseWriter, r *http.Request) {
	next := s.next(r.URL.Query().Get("next"))
	found, err := s.oidc.get()
	if err != nil {
		s.turnDown(w, r, next, discoveryDenial(err))
		return
	}
	seed := access.NewToken()
	s.setLogin(w, seed+"."+base64.RawURLEncoding.EncodeToString([]byte(next)), int(loginFor.Seconds()))
	http.Redirect(w, r, s.oidc.config(found).AuthCodeURL(derive(seed, "state"), oidc.Nonce(derive(seed, "nonce")), oauth2.S256ChallengeOption(derive(seed, "verifier"))), http.StatusSeeOther)
}

func (s *signIn) turnDown(w http.ResponseWriter, r *http.Request, next string, why *denial) {
	if why.cause != nil {
		text := why.cause.Error()
		s.Log.Warn("OIDC sign-in failed", "why", why.say, "error", strings.ToValidUTF8(text[:min(len(text), maxLoggedCause)], ""))
	}
	s.Render(w, r, why.status, "login.html", s.page(next, why.Error()))
}

// comeBack takes who comes from the provider. The page that it answers with goes on by
// itself: along a redirect from another site the session's cookie, which is Strict,
// wouldn't be sent.
func (s *signIn) comeBack(w http.ResponseWriter, r *http.Request) {
	address := s.address(r)
	if wait := s.limiter.wait(address); wait > 0 {
		w.Header().Set("Retry-After", format.Seconds(wait))
		s.turnDown(w, r, "", &denial{status: http.StatusTooManyRequests, say: "Too many failed sign-in attempts. Wait " + format.Seconds(wait) + " s, then try again."})
		return
	}
	var seed, next string
	if c, err := r.Cookie(oidcCookie); err == nil {
		seed, next, _ = strings.Cut(c.Value, ".")
		raw, err := base64.RawURLEncoding.DecodeString(next)
		if err != nil {
			raw = nil
		}
		next = s.next(string(raw))
	}
	s.setLogin(w, "", -1) // it is good for one way
	rule, who, err := s.vouched(r, seed)
	if err == nil {
		var login signin.Login
		if login, err = s.Logins.WithRule(r.Context(), rule, who, s.oidc.Lasts); err == nil {
			s.SetCookie(w, login.Token, login.Lifetime)
		}
	}
	if why, ok := errors.AsType[*denial](err); ok {
		s.limiter.failed(address)
		s.turnDown(w, r, next, why)
		return
	}
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	if next == "" {
		next = s.Base + "/"
	}
	w.Header().Set("Refresh", "0; url="+next)
	s.Render(w, r, http.StatusOK, "signed-in.html", next)
}

// vouched gives who comes from the provider, and the rule that lets them in.
func (s *signIn) vouched(r *http.Request, seed string) (rule *signin.LoginRule, who string, err error) {
	q := r.URL.Query()
	if seed == "" || subtle.ConstantTimeCompare([]byte(q.Get("state")), []byte(derive(seed, "state"))) != 1 {
		return nil, "", &denial{status: http.StatusBadRequest, say: "This sign-in request has expired, was already used or was started in another browser. Sign in again."}
	}
	if code := q.Get("error"); code != "" {
		reason := format.Inert(clip(code + " " + q.Get("error_description")))
		return nil, "", &denial{status: http.StatusForbidden, say: "The identity provider denied the request: " + reason + ". Sign in again, or contact your administrator.",
			cause: errors.New("the provider denied the request: " + reason)}
	}
	claims, err := s.oidc.claims(r.Context(), q.Get("code"), seed)
	if err != nil {
		return nil, "", &denial{status: http.StatusBadGateway, say: "The identity provider’s response could not be verified. Sign in again, or ask your administrator to check the server log.", cause: err}
	}
	who = subject(claims)
	rule, err = signin.MatchLoginRule(s.oidc.Rules, claims)
	if rule == nil {
		return nil, "", unmatchedDenial(claims, who, err)
	}
	return rule, who, nil
}

// claims exchanges a code for an ID token, and gives what it says once it is proven to
// be the provider's, for us, and for this login.
func (p *provider) claims(ctx context.Context, code, seed string) (map[string]any, error) {
	found, err := p.get()
	if err != nil {
		return nil, err
	}
	ctx = p.context(ctx)
	token, err := p.config(found).Exchange(ctx, code, oauth2.VerifierOption(derive(seed, "verifier")))
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		return nil, fmt.Errorf("the token endpoint returned %d %s", refused.Response.StatusCode, clip(refused.ErrorCode)) // its body stays out of the log
	}
	if err != nil {
		return nil, err
	}
	raw, _ := token.Extra("id_token").(string)
	id, err := found.Verifier(&oidc.Config{ClientID: p.ClientID, Now: p.now}).Verify(ctx, raw)
	if err != nil {
		return nil, err
	}
	if subtle.ConstantTimeCompare([]byte(id.Nonce), []byte(derive(seed, "nonce"))) != 1 {
		return nil, errors.New("the ID token's nonce does not match this sign-in request")
	}
	var claims map[string]any
	if err := id.Claims(&claims); err != nil {
		return nil, err
	}
	if azp, ok := claims["azp"].(string); ok && azp != p.ClientID || !ok && len(id.Audience) > 1 {
		return nil, errors.New("the ID token's azp claim is missing or names another client")
	}
	return p.withUserInfo(ctx, found, token, claims)
}

// subject is who signs in, as the audit log names them: by the address that the
// provider has verified, or by its own name for them.
func subject(claims map[string]any) string {
	if mail, ok := claims["email"].(string); ok && mail != "" && signin.EmailVerified(claims) {
		return clip(mail)
	}
	// Entra ID's sub differs for each application, and its directory lists users by oid.
	// tid identifies Entra ID, because oid is not a registered claim.
	if oid, _ := claims["oid"].(string); oid != "" && claims["tid"] != nil {
		return clip(oid)
	}
	sub, _ := claims["sub"].(string)
	return clip(sub)
}

// clip bounds a text of somebody else's.
func clip(s string) string {
	s = strings.TrimSpace(s)
	if r := []rune(s); len(r) > 200 {
		s = string(r[:200])
	}
	return s
}

// warnAboutRules reports rules that admit more people than they appear to.
func (o *OIDC) warnAboutRules(log *slog.Logger) {
	for _, r := range o.Rules {
		if strings.TrimSuffix(o.Issuer, "/") == "https://accounts.google.com" && r.Claim == "email" && strings.HasPrefix(r.Value, "*") {
			log.Warn("a wildcard email rule also admits personal Google accounts of former members; match the Workspace domain instead, as in hd=example.com=read", "rule", r.Text)
		}
	}
}
