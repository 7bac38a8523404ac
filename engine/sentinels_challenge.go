package engine

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"strconv"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/lifecycle"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/profile"
	"github.com/surehook/surehook/signing"
)

const (
	passedFor  = 10 * time.Minute // for the same principal, URL and secret
	mostPassed = 10_000
)

// passed remembers successful challenges, by a hash of their principal, URL and secret.
type passed struct {
	mu sync.Mutex
	at map[[32]byte]time.Time
}

func passedKey(principal, url string, secret []byte) [32]byte {
	sum := sha256.Sum256(secret)
	return sha256.Sum256([]byte(strconv.Itoa(len(principal)) + ":" + principal + "|" + url + "|" + string(sum[:])))
}

func (p *passed) fresh(key [32]byte, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	at, ok := p.at[key]
	return ok && !now.Before(at) && now.Sub(at) < passedFor
}

func (p *passed) note(key [32]byte, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.at == nil || len(p.at) >= mostPassed { // a forgotten challenge is only repeated
		p.at = make(map[[32]byte]time.Time)
	}
	p.at[key] = now
}

// challenger verifies that a callback knows its secret.
type challenger struct {
	client             *egress.Client
	gate               *lifecycle.Gate
	entropy            io.Reader
	userAgent, version string // see Options
	newID              func(prefix string) string
	now                func() time.Time
	maySend            func() error

	passed passed
}

// verify sends a signed challenge, which the callback must echo, unless one has passed
// recently. It makes ep's URL canonical. A refusal is a *ChallengeError, and comes with the
// result of the request if one was made.
func (ch *challenger) verify(ctx context.Context, principal string, ep *surehook.Endpoint, given string) (res egress.Result, err error) {
	t, err := ch.client.ParseURL(ep.URL)
	if err != nil {
		return res, urlReason(err)
	}
	ep.URL = t.URL()
	secret, err := signing.ParseSecret(given)
	if err != nil {
		return res, &ChallengeError{Reason: ChallengeFailed, Detail: "the secret must be whsec_ followed by 24 to 64 bytes in base64", Secret: true}
	}
	key := passedKey(principal, ep.URL, secret.Bytes())
	if ch.passed.fresh(key, ch.now()) {
		return res, nil
	}
	ctx, leave, err := ch.gate.EnterCancelable(ctx)
	if err != nil {
		return res, err
	}
	defer leave()
	if res, err = ch.challenge(ctx, cmp.Or(ep.UID, ep.ID), t, secret); err != nil {
		return res, err
	}
	ch.passed.note(key, ch.now())
	return res, nil
}

func (ch *challenger) challenge(ctx context.Context, id string, to *egress.Target, secret signing.Secret) (res egress.Result, err error) {
	var fresh [32]byte
	if _, err := io.ReadFull(ch.entropy, fresh[:]); err != nil {
		return res, err
	}
	word := hex.EncodeToString(fresh[:])
	body := []byte(`{"type":"verification","challenge":"` + word + `"}`)
	res, err = ch.post(ctx, controlMessage{id: ch.newID("msg_verification"), subscription: id, to: to, secret: secret, body: body})
	if err != nil {
		return res, err
	}
	return res, judge(res, word)
}

// controlMessage is a request to a callback that carries no event.
type controlMessage struct {
	id, subscription string
	to               *egress.Target
	secret           signing.Secret
	body             []byte
}

// post signs and sends a message once. A failure of the callback is not an error.
func (ch *challenger) post(ctx context.Context, m controlMessage) (res egress.Result, err error) {
	if err := ch.maySend(); err != nil {
		return res, err
	}
	signer, err := signing.NewSigner(m.secret)
	if err != nil {
		return res, err
	}
	p := profile.Sentinel
	now := ch.now().Unix()
	agent := ch.userAgent
	if agent == "" {
		agent = p.Agent(ch.version)
	}
	res = ch.client.Do(ctx, &egress.Request{Target: m.to, Answer: true, Body: m.body, Timeout: p.ChallengeTimeout, ConnectTimeout: p.ConnectTimeout, Header: []egress.Field{
		{Name: "Content-Type", Value: "application/json"}, {Name: "User-Agent", Value: agent}, {Name: "Accept", Value: "*/*"}, {Name: p.SubscriptionHeader, Value: m.subscription},
		{Name: p.IDHeader, Value: m.id}, {Name: p.TimestampHeader, Value: strconv.FormatInt(now, 10)}, {Name: p.SignatureHeader, Value: signer.Sign(m.id, now, m.body)}}})
	if res.Cancelled {
		if ch.gate.Context().Err() != nil {
			return res, lifecycle.ErrStopping
		}
		return res, context.Cause(ctx)
	}
	return res, nil
}

// judge returns nil only if a response echoes the challenge.
func judge(res egress.Result, word string) error {
	switch {
	case res.Code == surehook.SSRFBlocked:
		return &ChallengeError{Reason: ChallengeBlocked, Detail: res.Err}
	case res.Code == surehook.Redirect:
		return &ChallengeError{Reason: ChallengeBlocked, Detail: "the response was a redirect, and redirects are not followed"}
	case res.Code == surehook.Timeout, res.Code == surehook.Connect, res.Code == surehook.DNS, res.Code == surehook.TLS:
		return &ChallengeError{Reason: ChallengeTimeout, Detail: res.Err}
	case res.Status < 200 || res.Status > 299:
		return &ChallengeError{Reason: ChallengeStatus, Detail: "the response status was " + strconv.Itoa(res.Status)}
	}
	var answer map[string]any // a struct field would match its name in any case
	d := json.NewDecoder(bytes.NewReader(res.Body))
	if res.Truncated || d.Decode(&answer) != nil || !errors.Is(extra(d), io.EOF) {
		return &ChallengeError{Reason: ChallengeFailed, Detail: "the response is not a JSON object of at most 4 KiB"}
	}
	if said, _ := answer["challenge"].(string); subtle.ConstantTimeCompare([]byte(said), []byte(word)) != 1 {
		return &ChallengeError{Reason: ChallengeFailed, Detail: "the response does not echo the challenge"}
	}
	return nil
}

// extra returns io.EOF if nothing follows the decoded value.
func extra(d *json.Decoder) error {
	_, err := d.Token()
	return err
}

// urlReason converts the SSRF guard's refusal of a URL to a *ChallengeError.
func urlReason(err error) error {
	var refused *egress.URLError
	if !errors.As(err, &refused) {
		return err
	}
	if refused.Reason == "scheme" || refused.Reason == "empty" {
		return &ChallengeError{Reason: ChallengeNoHTTPS, Detail: refused.Message}
	}
	return &ChallengeError{Reason: ChallengeBlocked, Detail: refused.Message}
}
