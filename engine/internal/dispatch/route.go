package dispatch

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/auth"
	"github.com/surehook/surehook/internal/core/credential"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/retry"
	"github.com/surehook/surehook/internal/core/seal"
	"github.com/surehook/surehook/profile"
	"github.com/surehook/surehook/signing"
)

const (
	initialConcurrency     = 32   // of an adaptive endpoint, over all nodes
	nominalConcurrency     = 8    // reported for such an endpoint; programs may copy it into a cap
	minInitialConcurrency  = 4    // per node
	maxAdaptiveConcurrency = 1024 // per node

	// Unsealed secrets stay in memory for a minute at most, but for attempts in
	// flight: a lane uses them for secretTTL, and forgets them at the next look.
	secretTTL = 50 * time.Second
	shedEvery = 10 * time.Second
)

// route is an endpoint's configuration, compiled for sending: the checked URL,
// the unsealed secrets in a signer, the merged limits. What can't be compiled is
// the outcome of every attempt until it changes.
type route struct {
	*surehook.Endpoint
	live            bool // enabled and not deleted
	profile         profile.Profile
	envelope        surehook.Envelope // of the body: the endpoint's, or the profile's own
	retry           surehook.RetryPolicy
	overloadRetries bool // see retrySoon
	timeout         time.Duration
	concurrency     int  // the highest limit
	adaptive        bool // no cap is configured
	target          *egress.Target
	signer          *signing.Signer
	auth            *auth.Sender   // nil without credentials
	header          []egress.Field // the same on every request
	snapshot        string         // see requestRecord
	transformed     []byte         // the body, in the route of one attempt; see with
	redactor        credential.Redactor
	broken          surehook.Code // why no request can be made
	reason          string
	expires         time.Time // when to compile anew
}

// Effective gives the limits that hold for an endpoint: its own, or else its
// profile's.
func Effective(e *surehook.Endpoint) surehook.Limits {
	p, l := profileOf(e), e.Limits
	policy := p.Retry.With(l)
	l.Attempts = retry.Attempts(policy)
	if l.Waits = policy.Waits; len(l.Waits) == 0 {
		for k := 1; k < l.Attempts; k++ {
			l.Waits = append(l.Waits, retry.Table(policy, k))
		}
	}
	l.Timeout, l.Concurrency = cmp.Or(l.Timeout, p.Timeout), cmp.Or(l.Concurrency, nominalConcurrency)
	return l
}

func profileOf(e *surehook.Endpoint) profile.Profile {
	if p, ok := profile.ByName(e.Profile); ok {
		return p
	}
	return profile.Standard
}

// Envelope gives the one that an endpoint's bodies have: its own, or the one that its
// profile sends for the standard one.
func Envelope(e *surehook.Endpoint) surehook.Envelope {
	if own := profileOf(e).Envelope; own != "" && (e.Envelope == "" || e.Envelope == surehook.EnvelopeStandard) {
		return own
	}
	return e.Envelope
}

func isLive(e *surehook.Endpoint) bool { return e.Enabled && !e.Deleted || e.Untested() }

// describe returns the part of a route that scheduling needs. lane.fresh compiles the
// rest for the first attempt.
func (d *Dispatcher) describe(e *surehook.Endpoint) *route {
	p := profileOf(e)
	r := &route{Endpoint: e, live: isLive(e), profile: p, envelope: Envelope(e), retry: p.Retry.With(e.Limits),
		timeout: cmp.Or(e.Limits.Timeout, p.Timeout), expires: d.now().Add(secretTTL)}
	r.overloadRetries = d.allowsOverloadRetries(r)
	r.concurrency = cmp.Or(e.Limits.Concurrency, d.opt.DefaultConcurrency)
	if r.concurrency == 0 {
		r.adaptive, r.concurrency = true, maxAdaptiveConcurrency
	}
	if length := d.store.Lease().Length; length > 0 {
		r.timeout = min(r.timeout, length*3/4-leaseMargin) // or a lease that is due to be renewed would never last for it
	}
	return r
}

func (d *Dispatcher) compile(e *surehook.Endpoint) *route {
	r := d.describe(e)
	if e.Deleted || e.Pulled() {
		return r // nothing is sent
	}
	if len(credential.Ciphertexts(e)) > 0 {
		r.broken, r.reason = surehook.SecretUnavailable, "the endpoint's URL or headers cannot be decrypted: restore the master key, or set them again"
		d.log.Error(r.reason, "webhook_id", e.ID)
		return r
	}
	var err error
	if r.target, err = d.client.ParseURL(e.URL); err != nil {
		r.broken, r.reason = surehook.InvalidURL, err.Error()
		return r
	}
	if r.signer, err = d.signer(r); err != nil {
		r.broken, r.reason = surehook.SecretUnavailable, err.Error()
		d.log.Error("cannot decrypt an endpoint's secret; its attempts fail until you rotate the secret or restore the master key",
			"webhook_id", e.ID, "error", err)
	}
	r.header, r.snapshot, r.redactor = r.staticHeader(d.userAgent(r)), d.snapshot(r), credential.NewRedactor(e.URL, e.Headers)
	d.compileAuth(r)
	return r
}

// staticHeader lists the fields that don't change between attempts. The endpoint's
// own come last and replace defaults. One that is no valid field stays: egress
// refuses the request with that reason, where a request without it would be
// missing something that nobody knows of.
func (r *route) staticHeader(userAgent string) []egress.Field {
	content := "application/json"
	if r.Envelope == surehook.EnvelopeCloudEvents {
		content = "application/cloudevents+json"
	}
	h := []egress.Field{{Name: "Content-Type", Value: content}, {Name: "User-Agent", Value: userAgent}, {Name: "Accept", Value: "*/*"}}
	custom := r.customHeaders()
	for _, name := range slices.Sorted(maps.Keys(custom)) {
		if r.sendsHeader(name) {
			h = slices.DeleteFunc(h, func(f egress.Field) bool { return strings.EqualFold(f.Name, name) })
			h = append(h, egress.Field{Name: name, Value: custom[name]})
		}
	}
	return h
}

// userAgent is the operator's where one is set, else the profile's.
func (d *Dispatcher) userAgent(r *route) string {
	if d.opt.UserAgent != "" {
		return d.opt.UserAgent
	}
	return r.profile.Agent(d.opt.Version)
}

// signer unseals the endpoint's secrets: the current one, then the previous
// while the overlap lasts.
func (d *Dispatcher) signer(r *route) (*signing.Signer, error) {
	current, err := d.key(r, seal.CurrentColumn, r.Secrets.Current, r.Signature)
	if err != nil {
		return nil, err
	}
	if r.profile.Scheme == profile.PurpleWolfHMAC {
		return signing.NewPurpleWolf(current.(signing.Secret))
	}
	keys := []signing.Key{current}
	if left := r.Secrets.PreviousUntil.Sub(d.now()); r.Secrets.Previous != "" && left > 0 {
		previous, err := d.key(r, seal.PreviousColumn, r.Secrets.Previous, r.Signature)
		if err != nil {
			return nil, err
		}
		keys = append(keys, previous)
		r.expires = d.now().Add(min(left, secretTTL))
	}
	for _, old := range r.RetiredSecrets {
		if !old.Until.After(d.now()) {
			continue
		}
		key, err := d.key(r, seal.PreviousColumn, old.Sealed, old.Signature)
		if err != nil {
			return nil, err
		}
		if keys = append(keys, key); old.Until.Before(r.expires) {
			r.expires = old.Until
		}
	}
	return signing.NewSvixSigner(keys...) // an endpoint keeps its keys when it leaves that profile
}

func (d *Dispatcher) key(r *route, column, sealed, signature string) (signing.Key, error) {
	if sealed == "" {
		return nil, errors.New("the endpoint has no secret")
	}
	raw, err := d.opt.Keyring.Open(seal.SecretTable, column, r.ID, sealed)
	if err != nil {
		return nil, fmt.Errorf("decrypting: %w", err)
	}
	switch {
	case r.profile.Scheme == profile.PurpleWolfHMAC:
		return signing.RawSecret(raw)
	case signature == "v1a":
		return signing.PrivateKeyFromBytes(raw)
	}
	return signing.RawSecret(raw) // the signer checks its length
}

// rule is what disables the endpoint.
func (r *route) rule(d *Dispatcher) surehook.HealthRule {
	return surehook.HealthRule{After: r.profile.Disable.After, Over: r.profile.Disable.Over, Gone: r.profile.Gone, Disabled: d.opt.DisabledEvent}
}

// sealed is what the dispatcher needs of a keyring.
type sealed interface {
	Open(table, column, row, sealed string) ([]byte, error)
}
