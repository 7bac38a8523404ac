package inbound

import (
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/hmacsig"
	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/source"
)

const (
	// maxChallengeBytes leaves room for Microsoft Graph's challenge, which is a whole sentence.
	maxChallengeBytes = 1024
	// maxHandshakeBytes is the largest body that can be a handshake. It bounds the parsing
	// of requests that are not authenticated yet.
	maxHandshakeBytes = 16 << 10
)

// base64Text matches both base64 alphabets, and so also hex digits and UUIDs.
var base64Text = regexp.MustCompile(`^[A-Za-z0-9+/_-]*={0,2}$`)

// signable reports whether a handshake may return the HMAC of text.
//
// That HMAC has the same key as the signatures of webhooks, so a source that returns it
// refuses every signable body. Each part of a signable text is signable too. Therefore,
// whatever a signature's format puts around the body, no response signs an acceptable request.
func signable(text []byte) bool { return len(text) <= maxChallengeBytes && base64Text.Match(text) }

// handshake is a request that matches its source's handshake settings.
type handshake struct {
	hook *source.Webhook
	req  *request
	body message
}

// matchHandshake returns nil if req is not the source's handshake.
func matchHandshake(hook *source.Webhook, req *request) *handshake {
	settings := hook.Handshake
	if settings == nil || req.Method != settings.Method || len(req.body) > maxHandshakeBytes {
		return nil
	}
	h := &handshake{hook: hook, req: req}
	h.body.data, _ = jsonData(req) // any other body has no fields
	for at, want := range settings.When {
		if !h.meets(at, want) {
			return nil
		}
	}
	if len(settings.When) == 0 && h.value(settings.Challenge) == "" {
		return nil
	}
	return h
}

// meets checks one condition. A media type matches with any parameters, because HTTP clients
// add a charset on their own.
func (h *handshake) meets(at source.Location, want string) bool {
	value := h.value(at)
	if at.Part == source.InHeader && strings.EqualFold(at.Name, "Content-Type") {
		mediaType, _, _ := strings.Cut(value, ";")
		return value == want || mediaType == want
	}
	return value == want
}

func (h *handshake) value(at source.Location) string {
	switch at.Part {
	case source.InQuery:
		return h.req.URL.Query().Get(at.Name)
	case source.InHeader:
		return h.req.Header.Get(at.Name)
	}
	if text := string(h.body.rawField(at.Name)); text == "true" || text == "false" {
		return text
	}
	return h.body.field(at.Name)
}

// serve responds, unless it returns a problem. Only a signature affects the source's
// state; any other refusal is just counted.
func (h *handshake) serve(w http.ResponseWriter, rt *route) *httperror.Problem {
	if h.hook.Handshake.Signed {
		if problem := rt.authenticate(w, h.req); problem != nil {
			return problem
		}
	}
	challenge := h.value(h.hook.Handshake.Challenge)
	if problem := h.check(challenge); problem != nil {
		rt.health.unauthenticated()
		return problem
	}
	h.respond(w, challenge)
	return nil
}

// check returns why the handshake is refused. The problem quotes nothing from the request.
func (h *handshake) check(challenge string) *httperror.Problem {
	settings := h.hook.Handshake
	if settings.Token != "" && !equalTokens(h.value(settings.TokenIn), string(settings.Token)) {
		return httperror.New(surehook.Unauthorized, fmt.Sprintf("the verify token in %s is missing or wrong", settings.TokenIn), nil)
	}
	var fault string
	switch {
	case challenge == "":
		fault = "is missing"
	case len(challenge) > maxChallengeBytes:
		fault = fmt.Sprintf("exceeds %d bytes", maxChallengeBytes)
	case !utf8.ValidString(challenge), strings.ContainsFunc(challenge, unicode.IsControl):
		fault = "must be UTF-8 without control characters"
	case settings.HMACField != "" && !signable([]byte(challenge)):
		fault = "must consist of base64 characters, because the response signs it"
	default:
		return nil
	}
	return httperror.New(surehook.InvalidRequest, fmt.Sprintf("the challenge in %s %s", settings.Challenge, fault), nil)
}

// equalTokens compares digests, so that its duration does not reveal the token's length either.
func equalTokens(given, want string) bool {
	givenSum := sha256.Sum256([]byte(given))
	wantSum := sha256.Sum256([]byte(want))
	return subtle.ConstantTimeCompare(givenSum[:], wantSum[:]) == 1
}

// respond relies on Before for the header that stops browsers from guessing the media type.
func (h *handshake) respond(w http.ResponseWriter, challenge string) {
	settings := h.hook.Handshake
	fields := map[string]string{}
	if settings.EchoField != "" {
		fields[settings.EchoField] = challenge
	}
	if settings.HMACField != "" {
		fields[settings.HMACField] = settings.HMACPrefix + h.digest(challenge)
	}
	if len(fields) > 0 {
		writeJSON(w, http.StatusOK, "application/json", fields)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = io.WriteString(w, challenge) // the sender may have disconnected
}

// digest uses the secret that signed the request, because the provider may still have the
// previous one. An unsigned request gets the current secret.
func (h *handshake) digest(challenge string) string {
	s := h.hook.HMAC.Signature
	key, _ := hmacsig.Key(s.Key, string(h.hook.Secrets[h.req.secretIndex])) // hmacProvider has decoded it
	return hmacsig.Digest(s.Algorithm, s.Encoding, key, "", []byte(challenge), "")
}
