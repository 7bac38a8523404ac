package inbound

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/receiver"
	"github.com/surehook/surehook/signing"
)

// request is an HTTP request whose body has been read.
type request struct {
	*http.Request
	body []byte

	// Verification sets these for decoding.
	verified  receiver.Message
	malformed error      // why an authentic body is unusable
	form      url.Values // the fields that Twilio signed

	secretIndex  int    // of the secret that matched a custom HMAC, for a handshake's response
	signedMillis string // a custom HMAC's {timestamp_ms}
}

// querySuffix returns the query as it was sent, with its question mark.
func (req *request) querySuffix() string {
	if req.URL.RawQuery != "" || req.URL.ForceQuery {
		return "?" + req.URL.RawQuery
	}
	return ""
}

// provider holds one sender's rules. Only verify and decode are required. probe and
// handshake report whether they responded.
type provider struct {
	probe       func(http.ResponseWriter, *request) bool // answers unsigned checks of the URL
	verify      func(*request) error
	decode      func(*request) ([]message, error) // returns at least one message, or why there is none
	handshake   func(http.ResponseWriter, *request, *message) bool
	acknowledge func(http.ResponseWriter) // replaces the JSON receipt

	challenge string // the WWW-Authenticate header of a 401
}

func newProvider(name string, hook *source.Webhook, opt Options) (provider, error) {
	switch {
	case hook.Provider == "twilio":
		return twilioProvider(name, hook, opt.PublicURL)
	case hook.HMAC != nil:
		return hmacProvider(name, hook, opt.PublicURL)
	case hook.Credential != nil:
		return credentialProvider(hook), nil
	}
	rc, err := hook.Receiver(receiver.WithMaxBody(int64(opt.MaxBytes)))
	if err != nil {
		return provider{}, err
	}
	p := provider{verify: verifier(rc)}
	switch hook.Provider {
	case "standard":
		p.probe = func(w http.ResponseWriter, req *request) bool { return rc.AnswerChallenge(w, req.Request) }
		p.decode = decodeStandard
	case "stripe":
		p.decode = single(jsonData, describeStripe)
	case "github":
		p.decode = single(payloadData, describeGitHub)
		p.handshake = answerPing
	case "shopify":
		p.decode = single(jsonData, describeShopify)
	case "slack":
		p.probe = answerSSLCheck
		p.decode = single(payloadData, describeSlack)
		p.handshake = answerURLVerification
		p.acknowledge = func(w http.ResponseWriter) { w.WriteHeader(http.StatusOK) } // Slack shows a body to the user
	default:
		return provider{}, fmt.Errorf("unknown provider %q", hook.Provider)
	}
	return p, nil
}

func verifier(rc *receiver.Receiver) func(*request) error {
	return func(req *request) error {
		var err error
		req.verified, err = rc.Verify(nil, &http.Request{Method: req.Method, Header: req.Header, Body: io.NopCloser(bytes.NewReader(req.body))})
		// The receiver reports these two only after the signature has matched.
		switch {
		case errors.Is(err, receiver.ErrEnvelope): // the body has no ID
			return nil
		case errors.Is(err, receiver.ErrBatch):
			req.malformed = errors.New(withoutPackage(err))
			return nil
		}
		return err
	}
}

// single returns the decoder of a provider that sends one message in each request.
func single(data func(*request) ([]byte, error), describe func(*request, *message)) func(*request) ([]message, error) {
	return func(req *request) ([]message, error) {
		body, err := data(req)
		if err != nil {
			return nil, err
		}
		m := message{data: body}
		describe(req, &m)
		return []message{m}, nil
	}
}

// labeled returns the decoder of a provider whose settings say where the type and the ID are.
func labeled(l source.Labels) func(*request) ([]message, error) {
	return single(jsonData, func(req *request, m *message) {
		if l.TypeHeader != "" {
			m.kind = req.Header.Get(l.TypeHeader)
		} else {
			m.kind = m.field(l.TypeField)
		}
		switch id := cmp.Or(req.Header.Get(l.IDHeader), req.verified.ID); {
		case id != "":
			m.identity = []string{id}
		case l.UniqueBody:
			m.identity = []string{} // not nil, so the type and data alone identify it
		case req.signedMillis != "":
			m.identity = []string{req.signedMillis}
		}
		if l.IDField != "" {
			m.signedID = m.field(l.IDField)
			m.objectID = true
		}
	})
}

// decodeStandard splits the batches that another Surehook can send, because a retry may
// group their events differently.
func decodeStandard(req *request) ([]message, error) {
	if req.malformed != nil {
		return nil, req.malformed
	}
	if req.verified.Batch == nil {
		return single(jsonData, func(req *request, m *message) { describeStandard(&req.verified, m) })(req)
	}
	messages := make([]message, len(req.verified.Batch))
	for i := range messages {
		messages[i].data = req.verified.Batch[i].Body
		describeStandard(&req.verified.Batch[i], &messages[i])
	}
	return messages, nil
}

func describeStandard(verified *receiver.Message, m *message) {
	m.signedID = verified.ID
	m.kind = cmp.Or(m.field("type"), verified.Type)
}

// describeStripe relies on the ID alone, because pending_webhooks changes between retries.
func describeStripe(req *request, m *message) {
	m.signedID = req.verified.ID
	m.kind = m.field("type")
}

const gitHubEvent = "X-GitHub-Event"

func describeGitHub(req *request, m *message) {
	m.identity = []string{req.verified.ID}
	m.kind = dotted(req.Header.Get(gitHubEvent), m.field("action"))
}

func answerPing(w http.ResponseWriter, req *request, _ *message) bool {
	if req.Header.Get(gitHubEvent) != "ping" {
		return false
	}
	w.WriteHeader(http.StatusOK)
	return true
}

func describeShopify(req *request, m *message) {
	header := func(name string) string { return receiver.ShopifyHeader(req.Header, name) }
	shop := header("Shop-Domain")
	m.identity = []string{cmp.Or(header("Webhook-Id"), req.verified.ID), shop}
	m.kind = dotted(header("Topic"), header("Action"))
	if shop != "" && accept.Printable(shop) {
		m.subjects = []string{"shop:" + shop}
	}
}

// describeSlack handles events, interactions and slash commands. Only events have an ID
// and are retried. The others differ in their trigger_id, so the same data at the same
// signed time is a replay.
func describeSlack(req *request, m *message) {
	m.signedID = req.verified.ID
	if m.signedID == "" {
		m.identity = []string{req.Header.Get(signing.SlackTimestamp)}
	}
	m.kind = cmp.Or(m.field("event.type"), m.field("type"))
	if m.field("command") != "" {
		m.kind = "command"
	}
}

func answerURLVerification(w http.ResponseWriter, _ *request, m *message) bool {
	if m.field("type") != "url_verification" {
		return false
	}
	writeJSON(w, http.StatusOK, "application/json", map[string]string{"challenge": m.field("challenge")})
	return true
}

// answerSSLCheck answers the request with which Slack checks the certificate of a command's URL.
func answerSSLCheck(w http.ResponseWriter, req *request) bool {
	const maxSize = 256
	if len(req.body) > maxSize || json.Valid(req.body) {
		return false
	}
	form, err := parseForm(req.body)
	if err != nil {
		return false
	}
	if form.Get("ssl_check") != "1" {
		return false
	}
	w.WriteHeader(http.StatusOK)
	return true
}
