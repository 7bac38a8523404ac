package receiver

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook/signing"
)

// Message is a request that was verified.
type Message struct {
	// ID is what a duplicate is recognised by, the same on every attempt. Empty:
	// the request has none, and can't be recognised.
	ID string
	// Time is when the sender signed this attempt. Zero: the scheme signs no time.
	Time time.Time
	// Attempt counts from 1. 0: the sender doesn't tell.
	Attempt int
	// Body is what was signed, byte for byte. For an event of a batch, it is the
	// body that the event would have had in a request of its own.
	Body []byte

	// Type, Tenant, Sequence and OccurredAt describe a Surehook event, and are zero
	// if the sender omits them. In a batch they are signed. Otherwise they come from
	// the unsigned Surehook-* headers.
	Type       string
	Tenant     string
	Sequence   int64
	OccurredAt time.Time

	// Headers are the forwarded headers of an event of a batch, where they are signed.
	// A single event has them among its request's headers, which are unsigned.
	Headers map[string]string

	// Batch holds the events if Verify read a batch. Deduplicate by their IDs, because
	// a retry can group events differently. Handlers get events, so there it is nil.
	Batch []Message

	// Test is true if a person sent the event to try the endpoint. It can have any type,
	// and its data is made up. It comes from the unsigned webhook-test header.
	Test bool
}

// Scheme is how a sender signs, with the secrets that it may sign with.
type Scheme struct {
	name    string
	headers []string // that must not be there twice: which one was checked?
	err     error    // of the constructor; New tells it
	verify  func(r request) (Message, error)

	standard bool // Standard Webhooks, which Surehook can send in batches and with other methods

	challenge func(challenge string) string // answers endpoint verification; may be nil
}

// methods returns the HTTP methods that the scheme's senders use.
func (s Scheme) methods() []string {
	if s.standard {
		return []string{http.MethodPost, http.MethodPut, http.MethodPatch}
	}
	return []string{http.MethodPost}
}

// request is what a scheme judges.
type request struct {
	header    http.Header
	body      []byte
	now       time.Time
	tolerance time.Duration
}

// The header by which senders other than Surehook and purple-wolf name an event.
const (
	GitHubDelivery = "X-GitHub-Delivery"
	ShopifyEvent   = "X-Shopify-Event-Id"
	shopifyTopic   = "X-Shopify-Topic"
	slackRetry     = "X-Slack-Retry-Num"
	attemptHeader  = "Surehook-Attempt"
	testHeader     = "Webhook-Test"
)

func isTest(h http.Header) bool { return h.Get(testHeader) == "true" }

// Standard is Standard Webhooks, as Surehook's profiles standard, pylota and
// sentinel sign: v1 with whsec_ secrets, v1a with whpk_ public keys. During a
// rotation give the new and the previous one. It accepts POST, PUT and PATCH.
// A request without webhook-signature may use Svix's names for the three headers.
func Standard(secrets ...string) Scheme {
	s := Scheme{name: "standard", standard: true, headers: standardHeaders}
	keys := make([]signing.Key, len(secrets))
	for i, text := range secrets {
		var err error
		switch {
		case strings.HasPrefix(text, "whpk_"):
			keys[i], err = signing.ParsePublicKey(text)
		case strings.HasPrefix(text, "whsk_"):
			keys[i], err = signing.ParsePrivateKey(text)
		default:
			keys[i], err = signing.ParseSecret(text)
		}
		if err != nil {
			s.err = fmt.Errorf("receiver: secret %d: %w", i+1, err)
			return s
		}
	}
	s.err = counted(len(keys))
	s.challenge = secretChallenge(keys)
	s.verify = func(r request) (Message, error) {
		id, ts, signature := standardValues(r.header)
		err := signing.Verify(keys, signature, id, ts, r.body, r.now, r.tolerance)
		return Message{
			ID:         id,
			Time:       unix(ts),
			Attempt:    number(r.header.Get(attemptHeader)),
			Type:       r.header.Get(typeHeader),
			Tenant:     r.header.Get(tenantHeader),
			Sequence:   sequenceNumber(r.header.Get(sequenceHeader)),
			OccurredAt: eventTime(r.header.Get(timeHeader)),
			Test:       isTest(r.header),
		}, err
	}
	return s
}

// PurpleWolf is the purple-wolf relay's contract, major version 1. The key is
// the text itself. Only the time and the body are signed, so the event's id is
// taken from the body; a request whose header names another one is refused.
func PurpleWolf(secrets ...string) Scheme {
	s, keys := raw("purple-wolf", secrets, signing.PurpleWolfTimestamp, signing.PurpleWolfSignature, signing.PurpleWolfEventID)
	s.verify = func(r request) (Message, error) {
		ts, sig, id := r.header.Get(signing.PurpleWolfTimestamp), r.header.Get(signing.PurpleWolfSignature), r.header.Get(signing.PurpleWolfEventID)
		if id == "" {
			return Message{}, signing.ErrMissingHeader
		}
		if err := signing.VerifyPurpleWolf(keys, sig, ts, r.body, r.now, r.tolerance); err != nil {
			return Message{ID: id}, err
		}
		var envelope struct {
			Schema  string `json:"schema"`
			EventID string `json:"event_id"`
			Attempt int    `json:"attempt"`
		}
		if err := json.Unmarshal(r.body, &envelope); err != nil {
			return Message{ID: id}, ErrEnvelope
		}
		if envelope.Schema != purpleWolfSchema {
			return Message{ID: id}, ErrSchema
		}
		if envelope.EventID == "" || envelope.EventID != id {
			return Message{ID: id}, ErrEventID
		}
		return Message{ID: id, Time: unix(ts), Attempt: envelope.Attempt, Test: isTest(r.header)}, nil
	}
	return s
}

const purpleWolfSchema = "purple-wolf.audit/v1"

// GitHub is X-Hub-Signature-256. GitHub signs neither a time nor its
// X-GitHub-Delivery, by which duplicates are recognised: whoever captured a
// request can send it again under another id. Make the effect itself safe to
// repeat where that matters.
func GitHub(secrets ...string) Scheme {
	s, keys := raw("github", secrets, signing.GitHubSignature, GitHubDelivery)
	s.verify = func(r request) (Message, error) {
		id := r.header.Get(GitHubDelivery)
		if id == "" {
			return Message{}, signing.ErrMissingHeader
		}
		return Message{ID: id}, signing.VerifyGitHub(keys, r.header.Get(signing.GitHubSignature), r.body)
	}
	return s
}

// Stripe is Stripe-Signature. The key is the whole text of the secret, whsec_
// included; the id is the event's, in the body.
func Stripe(secrets ...string) Scheme {
	s, keys := raw("stripe", secrets, signing.StripeSignature)
	s.verify = func(r request) (Message, error) {
		sig := r.header.Get(signing.StripeSignature)
		if err := signing.VerifyStripe(keys, sig, r.body, r.now, r.tolerance); err != nil {
			return Message{}, err
		}
		id, err := member(r.body, "id")
		return Message{ID: id, Time: stripeTime(sig)}, err
	}
	return s
}

// Shopify is X-Shopify-Hmac-Sha256. Shopify signs no time. One action of a
// merchant has one X-Shopify-Event-Id in webhooks of several topics, so the ID
// is topic and event id together; neither is signed. Without an event ID, and in
// deliveries with Shopify-* headers, the webhook ID takes its place.
func Shopify(secrets ...string) Scheme {
	s, keys := raw("shopify", secrets, signing.ShopifySignature, ShopifyEvent, shopifyTopic)
	s.headers = append(s.headers, "X-Shopify-Webhook-Id", "Shopify-Webhook-Id", "Shopify-Hmac-Sha256", "Shopify-Topic")
	s.verify = func(r request) (Message, error) {
		id := cmp.Or(r.header.Get(ShopifyEvent), ShopifyHeader(r.header, "Webhook-Id"))
		if id == "" {
			return Message{}, signing.ErrMissingHeader
		}
		return Message{ID: ShopifyHeader(r.header, "Topic") + " " + id}, signing.VerifyShopify(keys, ShopifyHeader(r.header, "Hmac-Sha256"), r.body)
	}
	return s
}

// ShopifyHeader returns the header X-Shopify-NAME, or else Shopify-NAME, which
// Shopify's newer deliveries use. These headers are not signed.
func ShopifyHeader(header http.Header, name string) string {
	return cmp.Or(header.Get("X-Shopify-"+name), header.Get("Shopify-"+name))
}

// Slack is X-Slack-Signature. The id is an event's event_id; other requests,
// such as the challenge of a new URL or a slash command, have none.
func Slack(secrets ...string) Scheme {
	s, keys := raw("slack", secrets, signing.SlackTimestamp, signing.SlackSignature)
	s.verify = func(r request) (Message, error) {
		ts := r.header.Get(signing.SlackTimestamp)
		if err := signing.VerifySlack(keys, r.header.Get(signing.SlackSignature), ts, r.body, r.now, r.tolerance); err != nil {
			return Message{}, err
		}
		m := Message{Time: unix(ts), Attempt: 1}
		m.ID, _ = member(r.body, "event_id") // a form has none
		if n := number(r.header.Get(slackRetry)); n > 0 {
			m.Attempt = n + 1
		}
		return m, nil
	}
	return s
}

// raw is a scheme whose key is the secret's text.
func raw(name string, secrets []string, headers ...string) (Scheme, []signing.Secret) {
	s := Scheme{name: name, headers: headers}
	keys := make([]signing.Secret, len(secrets))
	for i, text := range secrets {
		var err error
		if keys[i], err = signing.RawSecret([]byte(text)); err != nil {
			s.err = fmt.Errorf("receiver: secret %d: %w", i+1, err)
			return s, nil
		}
	}
	s.err = counted(len(keys))
	return s, keys
}

func counted(n int) error {
	switch {
	case n == 0:
		return fmt.Errorf("receiver: %w", signing.ErrNoKey)
	case n > signing.MaxKeys:
		return fmt.Errorf("receiver: %w", signing.ErrTooManyKeys)
	}
	return nil
}

// member is a text member of a JSON object.
func member(body []byte, name string) (string, error) {
	var object map[string]json.RawMessage
	var text string
	if json.Unmarshal(body, &object) != nil || json.Unmarshal(object[name], &text) != nil || text == "" {
		return "", ErrEnvelope
	}
	return text, nil
}

func unix(ts string) time.Time {
	sec, err := strconv.ParseInt(ts, 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.Unix(sec, 0).UTC()
}

func number(s string) int {
	n, err := strconv.Atoi(s)
	if err != nil || n < 0 {
		return 0
	}
	return n
}

// stripeTime is the t of a header that was verified.
func stripeTime(header string) time.Time {
	for part := range strings.SplitSeq(header, ",") {
		if ts, ok := strings.CutPrefix(part, "t="); ok {
			return unix(ts)
		}
	}
	return time.Time{}
}
