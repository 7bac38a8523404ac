package inbound

import (
	"crypto/hmac"
	"crypto/sha1" //nolint:gosec // Twilio's default; HMAC does not rely on collision resistance
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/signing"
)

var (
	errTwilioAlgorithm = errors.New("the signature's algorithm is neither HMAC_SHA1 nor HMAC_SHA256")
	errTwilioBodyHash  = errors.New("the body does not match bodySHA256")
	errTwilioSignature = errors.New("no signature matches; check the secret, and that public-url matches the URL set at Twilio")
)

// twilio verifies signatures that cover the URL and either the form or a hash of the body.
type twilio struct {
	secrets []source.Secret
	urls    [2]string // without and with a port, because Twilio signs either
}

func twilioProvider(name string, hook *source.Webhook, public *url.URL) (provider, error) {
	if public == nil {
		return provider{}, errors.New("the provider twilio requires public-url")
	}
	port := public.Port()
	host := strings.TrimSuffix(public.Host, ":"+port)
	if port == "" {
		port = map[string]string{"http": "80", "https": "443"}[public.Scheme]
	}
	origin := public.Scheme + "://" + host
	path := strings.TrimRight(public.Path, "/") + pathPrefix + name
	t := &twilio{secrets: hook.Secrets, urls: [2]string{origin + path, origin + ":" + port + path}}
	return provider{verify: t.verify, decode: single(twilioData, describeTwilio), acknowledge: writeEmptyTwiML}, nil
}

func (t *twilio) verify(req *request) error {
	signature := req.Header.Get("X-Twilio-Signature")
	if signature == "" {
		return signing.ErrMissingHeader
	}
	algorithm, err := twilioAlgorithm(req.Header.Get("X-Twilio-Webhooks-Signature-Settings"))
	if err != nil {
		return err
	}
	if query := req.URL.Query(); query.Has("bodySHA256") {
		sum := sha256.Sum256(req.body)
		if query.Get("bodySHA256") != hex.EncodeToString(sum[:]) {
			return errTwilioBodyHash
		}
	} else if req.form, err = parseForm(req.body); err != nil {
		return err
	}
	query := req.querySuffix()
	fields := signedFields(req.form)
	for _, secret := range t.secrets {
		for _, address := range t.urls {
			mac := hmac.New(algorithm, []byte(secret))
			mac.Write([]byte(address + query))
			mac.Write(fields)
			if hmac.Equal(base64.StdEncoding.AppendEncode(nil, mac.Sum(nil)), []byte(signature)) {
				return nil
			}
		}
	}
	return errTwilioSignature
}

// twilioAlgorithm reads settings such as "key=ID,algorithm=HMAC_SHA256".
func twilioAlgorithm(settings string) (func() hash.Hash, error) {
	for setting := range strings.SplitSeq(settings, ",") {
		name, value, _ := strings.Cut(setting, "=")
		if strings.TrimSpace(name) != "algorithm" {
			continue
		}
		switch strings.ToUpper(strings.TrimSpace(value)) {
		case "HMAC_SHA256":
			return sha256.New, nil
		case "HMAC_SHA1", "":
			return sha1.New, nil
		default:
			return nil, errTwilioAlgorithm
		}
	}
	return sha1.New, nil
}

// signedFields joins each name with each of its distinct values, both in sorted order.
func signedFields(form url.Values) []byte {
	var text []byte
	for _, name := range slices.Sorted(maps.Keys(form)) {
		for _, value := range slices.Compact(slices.Sorted(slices.Values(form[name]))) {
			text = append(append(text, name...), value...)
		}
	}
	return text
}

func twilioData(req *request) ([]byte, error) {
	if req.form == nil {
		return jsonData(req)
	}
	return formData(req.form)
}

// twilioTypes lists the fields that tell a request's type, by precedence. Twilio sends no type of its own.
var twilioTypes = []struct{ field, prefix string }{
	{"EventType", ""},
	{"MessageStatus", "message"},
	{"SmsStatus", "message"},
	{"RecordingStatus", "recording"},
	{"CallStatus", "call"},
}

// describeTwilio identifies a request without a token by its data only if that names a
// message or a numbered callback. Other forms repeat, as when a caller presses a key twice.
func describeTwilio(req *request, m *message) {
	token := req.Header.Get("I-Twilio-Idempotency-Token")
	if token+m.field("MessageSid")+m.field("SequenceNumber") != "" {
		m.identity = []string{token, req.URL.RawQuery}
	}
	for _, t := range twilioTypes {
		if value := m.field(t.field); value != "" {
			m.kind = dotted(t.prefix, value)
			return
		}
	}
}

func writeEmptyTwiML(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "text/xml")
	_, _ = io.WriteString(w, `<?xml version="1.0" encoding="UTF-8"?><Response/>`) // Twilio may have disconnected
}
