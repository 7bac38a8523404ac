package source

import (
	"cmp"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/core/text/yamlfile"
	"github.com/surehook/surehook/internal/core/wire/hmacsig"
)

// Handshake describes the request with which a provider verifies a URL, and the response.
type Handshake struct {
	Method    string // GET or POST
	Signed    bool   // the request must have a valid signature, like a webhook
	Challenge Location
	When      map[Location]string // values that tell the handshake from other requests

	TokenIn Location // where the request carries Token
	Token   Secret   // empty: none is required

	// The response is a JSON object with these fields. With neither, it is the challenge as plain text.
	EchoField  string
	HMACField  string // holds the challenge's HMAC, in the algorithm and encoding of the source's signature
	HMACPrefix string
}

// Location names a value in a request.
type Location struct {
	Part string // InQuery, InHeader or InBody
	Name string // in the body, a dotted path
}

// String returns the location as the sources file writes it.
func (l Location) String() string { return l.Part + "." + l.Name }

// The parts of a request.
const (
	InQuery  = "query"
	InHeader = "header"
	InBody   = "body"
)

// maxConditions bounds the work for a request that is not authenticated yet.
const maxConditions = 8

// shortWord matches the name of a query parameter or of a response's field, and a prefix.
var shortWord = regexp.MustCompile(`^[!-~]{1,100}$`)

// handshake reads a source's handshake block. It returns nil if there is none.
func (r *reader) handshake(v yamlfile.Value, provider string) *Handshake {
	if !v.Mapping() {
		return nil
	}
	get := strictFields(v, "method", "signed", "challenge", "when", "token_in", "token_env", "token_file", "echo_field", "hmac_field", "hmac_prefix")
	h := &Handshake{
		Method:     cmp.Or(strings.ToUpper(choice(get("method"), "get", "post")), http.MethodGet),
		EchoField:  word(get("echo_field")),
		HMACField:  word(get("hmac_field")),
		HMACPrefix: word(get("hmac_prefix")),
	}
	post := h.Method == http.MethodPost
	h.Signed = get("signed").Flag(post)
	if h.Signed && !post {
		get("signed").Fault("requires the method POST, because a signature covers the body")
	}
	h.Challenge = location(get("challenge"), required(v, get("challenge")), h.Method)
	h.When = conditions(get("when"), h.Method)
	if h.Challenge.Part == InBody && len(h.When) == 0 {
		get("challenge").Fault("is in the body, which requires when; otherwise, a webhook with this field would be lost")
	}
	h.Token = r.secret(v, get, "token", get("token_in").Given())
	if h.Token != "" {
		h.TokenIn = location(get("token_in"), required(v, get("token_in")), h.Method)
	}
	onlyFor(provider, []string{"hmac"}, get, "hmac_field")
	if h.HMACField != "" && h.HMACField == h.EchoField {
		get("hmac_field").Fault("must differ from echo_field")
	}
	if h.HMACPrefix != "" && h.HMACField == "" {
		get("hmac_prefix").Fault("requires hmac_field")
	}
	return h
}

// presetHandshake returns a built-in handshake. The file can supply only its token.
func (r *reader) presetHandshake(entry, v yamlfile.Value, h Handshake) *Handshake {
	switch needsToken := h.TokenIn != (Location{}); {
	case needsToken && v.Mapping():
		h.Token = r.secret(v, strictFields(v, "token_env", "token_file"), "token", true)
	case needsToken && !reported(v, v.Path):
		entry.FaultAt(v.Path, "is required, with the verify token in token_env or token_file")
	case !needsToken && v.Given():
		v.Fault("cannot be set, because this provider's handshake is built in")
	}
	return &h
}

// checkToken refuses a signing secret as the token, because a token travels in the
// request, where proxies log it.
func checkToken(v yamlfile.Value, w *Webhook) {
	if w.Handshake != nil && slices.Contains(w.Secrets, w.Handshake.Token) {
		v.Fault("has a token that equals a signing secret; choose another, because the token is sent in requests")
	}
}

func word(v yamlfile.Value) string {
	text := optional(v)
	if text != "" && !shortWord.MatchString(text) {
		v.Fault("must be at most 100 printable ASCII characters without spaces")
	}
	return text
}

// location parses text, and reports a problem on v.
func location(v yamlfile.Value, text, method string) Location {
	part, name, _ := strings.Cut(text, ".")
	switch {
	case text == "": // reported by the caller
	case part == InQuery && shortWord.MatchString(name):
	case part == InHeader && hmacsig.ValidHeader(name):
	case part != InBody || !fieldPath.MatchString(name):
		v.Fault("must be query.NAME, header.NAME or body.PATH, such as query.challenge")
	case method != http.MethodPost:
		v.Fault("is in the body, which requires the method POST")
	}
	return Location{Part: part, Name: name}
}

func conditions(v yamlfile.Value, method string) map[Location]string {
	values := v.Texts()
	if len(values) > maxConditions {
		v.Fault("has more than %d entries", maxConditions)
		return nil
	}
	when := make(map[Location]string, len(values))
	for _, name := range slices.Sorted(maps.Keys(values)) {
		entry := v.Field(name, v.Node)
		if name == "" || values[name] == "" && !reported(entry, entry.Path) {
			entry.Fault("needs a location and a value")
		}
		when[location(entry, name, method)] = values[name]
	}
	return when
}
