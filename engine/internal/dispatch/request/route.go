package request

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/auth"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/destination"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/profile"
	"github.com/surehook/surehook/signing"
)

// secretTTL is how long a Route may be used. Its owner must discard it soon after,
// so that decrypted secrets stay in memory for a minute at most.
const secretTTL = 50 * time.Second

// Route is an endpoint's configuration, compiled for sending: the checked URL and the
// decrypted secrets. If something cannot be compiled, every attempt fails with that
// reason. A Route is safe for concurrent use.
type Route struct {
	*surehook.Endpoint
	profile     profiles.Profile
	envelope    surehook.Envelope // the endpoint's envelope, or the one that its profile requires
	timeout     time.Duration
	target      *egress.Target
	builder     *wire.Builder
	keys        *wire.Keys   // nil in a route that only shows requests
	auth        *auth.Sender // nil without credentials
	test        bool
	busChecked  *atomic.Bool       // of an EventBridge destination; each new route checks it again
	snapshot    string             // see requestRecord
	transformed []byte             // the body, in the route of one attempt; see With
	computed    *expr.RequestParts // the request transform's value, likewise
	verbatimIDs bool               // rebuilds a request of 1.0.0 or earlier, which derived no ULIDs
	redactor    credential.Redactor
	broken      surehook.Code // if set, the reason why no request can be made
	reason      string
	fault       *engineparts.Fault // set if that is the operator's fault
	expires     time.Time
}

// describe returns a route that can render requests, but not sign or send them.
func describe(e *surehook.Endpoint) *Route {
	p := profiles.Of(e)
	return &Route{Endpoint: e, profile: p, envelope: p.EnvelopeOf(e)}
}

// Expired reports whether the route must be compiled again before it is used.
func (r *Route) Expired(now time.Time) bool {
	// The monotonic clock stops during a suspend, and the wall clock can step back.
	return now.After(r.expires) || now.Round(0).After(r.expires)
}

// Failure returns why the route cannot make a request, or surehook.OK.
func (r *Route) Failure() (code surehook.Code, reason string) { return r.broken, r.reason }

// Host returns the receiver's host, or "" if the URL is invalid.
func (r *Route) Host() string {
	if r.target == nil {
		return ""
	}
	return r.target.Host()
}

// With returns the route of one attempt, which sends the plan's request or reports its failure.
func (r *Route) With(plan expr.Plan) *Route {
	planned := *r
	planned.transformed = plan.Body
	if plan.Request != nil && r.broken == surehook.OK {
		if err := CheckComputed(r.Endpoint, plan.Request); err != nil {
			plan = expr.RequestFailure(err)
		} else {
			planned.computed = plan.Request
		}
	}
	if plan.Code != surehook.OK {
		planned.broken = plan.Code
		planned.reason = plan.Reason
		planned.fault = nil
	}
	return &planned
}

// Profile returns the rules of an endpoint's profile.
func Profile(e *surehook.Endpoint) profile.Profile { return profiles.Of(e).Profile }

// Envelope returns the envelope of an endpoint's bodies.
func Envelope(e *surehook.Endpoint) surehook.Envelope { return describe(e).envelope }

// Compile returns the route of an endpoint whose requests may take this long.
func (s *Sender) Compile(e *surehook.Endpoint, timeout time.Duration) *Route {
	r := describe(e)
	r.timeout = timeout
	r.busChecked = new(atomic.Bool)
	r.expires = s.opt.Now().Add(secretTTL)
	if e.Deleted || e.Pulled() {
		return r // nothing is sent
	}
	if profiles.Missing(e) { // its deliveries are held; this keeps any other caller from sending unsigned
		r.broken = surehook.SecretUnavailable
		r.reason = "the profile " + e.Profile + " does not exist; create it again"
		return r
	}
	if len(e.Damaged) > 0 { // likewise
		r.broken = surehook.SecretUnavailable
		r.reason = "the endpoint's stored settings are damaged; set them again"
		return r
	}
	if d := e.Credentials.Destination; d != nil && !destination.Known(d.Type) {
		r.unknownDestination()
		return r
	}
	if len(credential.Ciphertexts(e)) > 0 {
		s.sealedFields(r)
		s.opt.Logger.Error(r.reason, "webhook_id", e.ID)
		return r
	}
	var err error
	if r.target, err = s.opt.Client.ParseURL(e.URL); err != nil {
		r.broken, r.reason = surehook.InvalidURL, err.Error()
		return r
	}
	if r.keys, err = s.keys(r); err != nil {
		r.broken, r.reason = surehook.SecretUnavailable, err.Error()
		s.opt.Logger.Error("cannot decrypt an endpoint's secret; nothing is sent to it until you rotate the secret or restore the master key",
			"webhook_id", e.ID, "error", err)
	}
	r.builder = wire.NewBuilder(e, &r.profile, s.userAgent(r))
	r.snapshot = s.snapshot(r)
	r.redactor = credential.NewRedactor(e.URL, e.Headers, r.keys.Texts()...)
	s.compileAuth(r)
	return r
}

// userAgent returns the operator's User-Agent if one is set, and otherwise the profile's.
func (s *Sender) userAgent(r *Route) string {
	if s.opt.UserAgent != "" {
		return s.opt.UserAgent
	}
	return r.profile.Agent(s.opt.Version)
}

// keys decrypts the endpoint's secrets: the current one, and the previous one during a
// rotation's overlap.
func (s *Sender) keys(r *Route) (*wire.Keys, error) {
	current, err := s.key(r, seal.CurrentColumn, r.Secrets.Current, r.Signature)
	if err != nil {
		return nil, err
	}
	keys := []signing.Key{current}
	if left := r.Secrets.PreviousUntil.Sub(s.opt.Now()); r.Secrets.Previous != "" && left > 0 {
		previous, err := s.key(r, seal.PreviousColumn, r.Secrets.Previous, r.Signature)
		if err != nil {
			return nil, err
		}
		keys = append(keys, previous)
		r.expires = s.opt.Now().Add(min(left, secretTTL))
	}
	for _, old := range r.RetiredSecrets {
		now := s.opt.Now()
		if !old.Until.After(now) {
			continue
		}
		key, err := s.key(r, seal.PreviousColumn, old.Sealed, old.Signature)
		if err != nil {
			return nil, err
		}
		if keys = append(keys, key); old.Until.Before(r.expires) {
			r.expires = now.Add(old.Until.Sub(now)) // keeps the monotonic reading
		}
	}
	return wire.NewKeys(&r.profile, keys...)
}

func (s *Sender) key(r *Route, column, sealed, signature string) (signing.Key, error) {
	if sealed == "" {
		r.fault = secretFault(sealed, nil)
		return nil, errors.New("the endpoint has no secret")
	}
	raw, err := routeKeyring{s.opt.Keyring, r}.Open(seal.SecretTable, column, r.ID, sealed)
	if err != nil {
		return nil, fmt.Errorf("decrypting: %w", err)
	}
	if signature == "v1a" && !r.profile.TextSecret() {
		return signing.PrivateKeyFromBytes(raw)
	}
	return signing.RawSecret(raw) // the signer checks its length
}
