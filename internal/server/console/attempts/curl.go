package attempts

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/shell"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/hmacsig"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
)

// The environment variables that a command takes its secrets from.
const (
	secretVariable    = "WEBHOOK_SECRET"
	secondaryVariable = "SECONDARY_SECRET"
)

// command is a POSIX shell command that repeats a request. Signatures are not recorded and would
// have expired, so the command computes its own, from the layouts that package wire describes.
type command struct {
	Text string
	// These say which secrets it needs.
	NeedsSecret    bool
	NeedsSecondary bool
}

// curlCommand returns the command for a request that has a recipe. It cannot sign with v1a,
// whose private key never leaves the server.
//
// The body goes through a pipe: an argument is limited in size, and curl would read
// a file if it began with @.
func curlCommand(r *httpMessage, e display.Endpoint) command {
	s := &script{used: map[string]bool{}, headers: map[string]string{}}
	s.function("body", s.print(r.recipe.Body(r.Body)))
	for _, h := range r.recipe.Headers {
		if e.Signature == "v1a" && h.Signature != nil {
			continue
		}
		s.header(h, secretVariable)
	}
	for _, h := range secondaryLayout(r, e) {
		s.header(h, secondaryVariable)
	}
	url := shell.Word(r.URL)
	var b strings.Builder
	b.WriteString("(\n" + s.variables())
	if s.used["url"] { // a reader who replaces a masked part does it in one place
		b.WriteString("url=" + url + "\n")
		url = `"$url"`
	}
	if s.used["target"] {
		b.WriteString(`target=/$(printf '%s\n' "$url" | sed -e 's|^[^/]*//[^/?]*||' -e 's|^/||')` + "\n")
	}
	b.WriteString(s.definitions.String())
	b.WriteString("body | curl -sS --include --globoff --path-as-is --url " + url + curlTLSOptions(e))
	if r.Method != http.MethodPost {
		b.WriteString(" \\\n  --request " + shell.Word(r.Method))
	}
	for _, argument := range s.headerArguments(r) {
		b.WriteString(" \\\n  -H " + argument)
	}
	b.WriteString(" \\\n  --data-binary @-\n)")
	return command{Text: b.String(), NeedsSecret: s.used[secretVariable], NeedsSecondary: s.used[secondaryVariable]}
}

// secondaryLayout returns the headers of the endpoint's secondary signature, if the request had it.
func secondaryLayout(r *httpMessage, e display.Endpoint) []wire.Header {
	s := e.SecondarySignature
	if s == nil {
		return nil
	}
	layout := wire.SecondaryLayout(&surehook.SecondarySignature{Format: s.Format, Header: s.Header, Algorithm: s.Algorithm, Encoding: s.Encoding,
		Prefix: s.Prefix, TimestampHeader: s.TimestampHeader, Content: s.Content})
	ofProfile := func(h wire.Header) bool { return strings.EqualFold(h.Name, layout[0].Name) }
	if r.header(layout[0].Name) == "" || slices.ContainsFunc(r.recipe.Headers, ofProfile) {
		return nil
	}
	return layout
}

// script collects the parts of a command that precede curl.
type script struct {
	definitions strings.Builder
	used        map[string]bool   // the variables, by name
	headers     map[string]string // curl's arguments, by the header's name in lower case
	signatures  int
}

// variable returns the quoted expansion of a variable.
func (s *script) variable(name string) string {
	s.used[name] = true
	return `"$` + name + `"`
}

// value returns the expansion of a recipe's placeholder. {signature} is the latest signature.
func (s *script) value(p profiles.Placeholder) string {
	switch p {
	case profiles.Secret:
		return s.variable(secretVariable)
	case profiles.Path:
		s.used["url"] = true
		return s.variable("target") // zsh ties $path to $PATH
	case profiles.Signature:
		return s.variable("signature" + strconv.Itoa(s.signatures))
	default:
		return s.variable(strings.Trim(string(p), "{}"))
	}
}

// variables checks the secrets and sets the times that the script uses.
func (s *script) variables() (text string) {
	if s.used[secretVariable] {
		text += `: "${` + secretVariable + `:?set it to the signing secret of the endpoint}"` + "\n"
	}
	if s.used[secondaryVariable] {
		text += `: "${` + secondaryVariable + `:?set it to the secret of the secondary signature}"` + "\n"
	}
	switch {
	case s.used["timestamp_rfc3339"]: // one reading of the clock gives all forms
		text += "now=$(date -u '+%s %Y-%m-%dT%H:%M:%SZ')\ntimestamp=${now% *}\ntimestamp_rfc3339=${now#* }\n"
	case s.used["timestamp"], s.used["timestamp_ms"]:
		text += "timestamp=$(date +%s)\n"
	}
	if s.used["timestamp_ms"] {
		text += "timestamp_ms=${timestamp}000\n"
	}
	return text
}

func (s *script) function(name, commands string) {
	s.definitions.WriteString(name + "() {\n" + commands + "}\n")
}

// print returns the commands that write a template's bytes.
func (s *script) print(t profiles.Template) string {
	var commands strings.Builder
	for _, part := range t {
		if part.Placeholder == "" {
			commands.WriteString(shell.PrintCommand(part.Text))
		} else {
			commands.WriteString("  printf %s " + s.value(part.Placeholder) + "\n")
		}
	}
	return commands.String()
}

// header computes a header's value. secret names the variable that has the key of its signature.
func (s *script) header(h wire.Header, secret string) {
	if h.Signature != nil {
		s.sign(h.Signature, secret)
	}
	var argument string
	text := h.Name + ": "
	for _, part := range h.Value {
		text += part.Text
		if part.Placeholder != "" {
			argument += shell.OptionalWord(text) + s.value(part.Placeholder)
			text = ""
		}
	}
	s.headers[strings.ToLower(h.Name)] = argument + shell.OptionalWord(text)
}

func (s *script) sign(signature *wire.Signature, secret string) {
	s.signatures++
	n := strconv.Itoa(s.signatures)
	s.function("content"+n, s.print(signature.Before)+"  body\n"+s.print(signature.After))
	key := "-hmac " + s.variable(secret)
	if commands := decodeKey(signature, secret); commands != "" {
		s.definitions.WriteString(commands + "\n")
		key = `-mac HMAC -macopt "hexkey:$key"`
	}
	encode := toHex
	if signature.Encoding == "base64" {
		encode = "openssl base64 -A"
	}
	s.definitions.WriteString("signature" + n + "=$(content" + n + " |\n  openssl dgst " + shell.Word("-"+signature.Algorithm) + " " + key + " -binary | " + encode + ")\n")
}

// decodeKey returns the commands that set $key in hex, or "" if the key is the secret's text.
func decodeKey(signature *wire.Signature, secret string) string {
	encoded := `"${` + secret + `#whsec_}"`
	const decode = " | openssl base64 -d -A | " + toHex + ")"
	switch {
	case signature.DecodeKey:
		return "key=$(printf %s " + encoded + decode
	case signature.Key == hmacsig.KeyBase64: // OpenSSL needs the padding that such a secret may lack
		return "key=" + encoded + "\n" + `while [ $((${#key} % 4)) -ne 0 ]; do key="$key="; done` + "\n" + `key=$(printf %s "$key"` + decode
	case signature.Key == hmacsig.KeyHex:
		return "key=" + encoded
	}
	return ""
}

const toHex = `od -An -vtx1 | tr -d ' \n'`

// headerArguments returns the request's headers as curl's arguments, in their order.
func (s *script) headerArguments(r *httpMessage) (arguments []string) {
	omitted := []string{"Content-Type", "User-Agent", "Accept"} // curl would add its own
	for _, h := range r.Headers {
		omitted = slices.DeleteFunc(omitted, func(name string) bool { return strings.EqualFold(name, h.Name) })
		switch computed := s.headers[strings.ToLower(h.Name)]; {
		case computed != "":
			arguments = append(arguments, computed)
		case h.Value == "":
			arguments = append(arguments, shell.Word(h.Name+";")) // curl omits "Name:"
		default:
			arguments = append(arguments, shell.Word(h.Name+": "+h.Value))
		}
	}
	for _, name := range omitted {
		arguments = append(arguments, shell.Word(name+":"))
	}
	return arguments
}

// curlTLSOptions names the endpoint's PEM files through environment variables.
func curlTLSOptions(e display.Endpoint) (options string) {
	if !e.CertificateExpiry().IsZero() {
		options = " \\\n" + `  --cert "${CLIENT_CERT:?set it to a PEM file}" --key "${CLIENT_KEY:?set it to a PEM file}"`
	}
	if format.ValueOrZero(e.TLS).HasCA {
		options += " \\\n" + `  --cacert "${CA_CERT:?set it to a PEM file}"`
	}
	if format.ValueOrZero(e.TLS).MaxVersion == "1.2" {
		options += " --tls-max 1.2"
	}
	return options
}
