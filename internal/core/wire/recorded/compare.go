package recorded

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/text/rawjson"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

const (
	maxShown = 200             // bytes of a recorded value in a Difference
	maxDelay = 5 * time.Minute // between the time that a request states and its arrival, without a note
)

// Options are what the user accepts in a comparison.
type Options struct {
	EventHeaders  []string // the application will publish these with its events
	IgnoreHeaders []string // not compared, unless they have a signature or the secret
	MaxEventBytes int

	AcceptUnsigned bool
	TypeField      string // the body's field with the event's type, if the profile does not send it
	Type           string // of the events whose requests state none
}

// Result is the comparison of one request.
type Result struct {
	Differences []Difference
	Notes       []string // what could not be compared, or deserves a check

	// Event would make Surehook send the request. Fields that the request does not state are empty.
	Event surehook.Event

	BodyNotCompared    bool
	UnknownSecret      bool // one signature matches, and another is by a secret that the endpoint lacks
	OnlyPreviousSecret bool // no signature is by the endpoint's current secret
}

// Compare lists the differences between a request and the one that Surehook would send to an
// endpoint that has f's profile.
func (f *Format) Compare(r *Request, to *wire.Signer, opt Options) Result {
	best := f.compareAt(r, to, opt, to.Endpoint.URL)
	if !f.profile.Uses(profiles.URL) || r.Address() == AddressOf(to.Endpoint.URL) {
		return best
	}
	for _, url := range r.URLs() { // the old sender was pointed at a listener
		if other := f.compareAt(r, to, opt, url); len(other.Differences) < len(best.Differences) {
			best = other
			best.Notes = append(best.Notes, "{url} was compared as the URL that was recorded; Surehook uses the endpoint's URL as it was imported")
		}
	}
	return best
}

// comparison is the state of one Compare.
type comparison struct {
	Result
	format  *Format
	reading *reading
	request *Request
	to      *wire.Signer
	opt     Options
}

func (f *Format) compareAt(r *Request, to *wire.Signer, opt Options, url string) Result {
	e := to.Endpoint
	given := values{profiles.URL: url, profiles.Endpoint: cmp.Or(e.UID, e.ID), profiles.Method: cmp.Or(e.Method, http.MethodPost)}
	if e.Tenant != "" {
		given[profiles.Tenant] = e.Tenant
	}
	envelope := f.profile.EnvelopeOf(e)
	if e.Transform != "" {
		envelope = surehook.EnvelopePayload
	}
	c := &comparison{format: f, reading: f.read(r, envelope, given), request: r, to: to, opt: opt}
	c.requestLine(given[profiles.Method])
	c.body(envelope)
	for _, d := range c.reading.problems {
		if !c.ignores(d.Header) {
			c.add(d)
		}
	}
	c.headers()
	c.Event = c.event(envelope)
	if hasUID(c.Event.Data, e.UID) {
		c.note("the body has the endpoint's uid, but all endpoints of an event get the same data; publish one event for each endpoint, and name it in webhook_ids")
	}
	at, _ := c.reading.timeFor(nil)
	if len(c.Differences) == 0 && !r.Time.IsZero() && at.Sub(r.Time).Abs() > maxDelay {
		c.note("the request's time is over 5 minutes from its arrival; Surehook sends the time of each attempt, not that of the event")
	}
	return c.Result
}

func (c *comparison) add(d Difference) {
	if c.format.builtIn != nil {
		c.addForBuiltIn(d)
		return
	}
	c.Differences = append(c.Differences, d)
}

func (c *comparison) note(text string) {
	if !slices.Contains(c.Notes, text) {
		c.Notes = append(c.Notes, text)
	}
}

// isOwn reports whether a header comes from the endpoint's settings.
func (c *comparison) isOwn(header string) bool {
	return hasName(slices.Collect(maps.Keys(wire.OwnHeaders(c.to.Endpoint))), header)
}

func hasName(names []string, name string) bool {
	return slices.ContainsFunc(names, func(other string) bool { return strings.EqualFold(other, name) })
}

func (c *comparison) ignores(header string) bool {
	if p := c.format.pattern(header); p != nil && p.secret() {
		return false
	}
	if s := c.to.Keys.Secondary; s != nil && strings.EqualFold(s.Header, header) {
		return false
	}
	return hasName(c.opt.IgnoreHeaders, header)
}

// reported is true if the reading has already explained what is wrong with a header.
func (c *comparison) reported(header string) bool {
	return slices.ContainsFunc(c.reading.problems, func(d Difference) bool { return strings.EqualFold(d.Header, header) })
}

func (c *comparison) requestLine(method string) {
	e := c.to.Endpoint
	if c.request.Method != method {
		c.add(Difference{Kind: OtherMethod, Message: "the method differs", Hint: "set the endpoint's method", Recorded: c.shown(c.request.Method), Expected: method})
	}
	if e.RequestTransform != "" {
		c.note("the endpoint's request transform needs an event, so the path and headers were compared without it")
	}
	if equal(c.request.Address().Target, AddressOf(e.URL).Target) {
		return
	}
	_, target := splitURL(e.URL)
	c.add(Difference{Kind: OtherPath, Message: "the path or the query differs from the endpoint's URL",
		Hint: "check the imported URL; when you record, replace only its scheme and host", Recorded: c.shown(maskTarget(c.request.Target)), Expected: maskTarget(target)})
}

func maskTarget(target string) string {
	const origin = "https://host"
	return strings.TrimPrefix(credential.MaskURL(origin+"/"+strings.TrimPrefix(target, "/")), origin)
}

// body checks that an event can have the body as its data. The reading has checked an envelope.
func (c *comparison) body(envelope surehook.Envelope) {
	body := c.request.Body
	switch {
	case c.to.Endpoint.Transform != "":
		c.BodyNotCompared = true
		c.note("the endpoint's transform needs an event, so the body was not compared")
	case len(body) > c.opt.MaxEventBytes:
		c.add(Difference{Kind: OtherBody, Message: fmt.Sprintf("the body is larger than the server's limit of %d bytes for an event", c.opt.MaxEventBytes),
			Hint: "raise --max-event-bytes"})
	case envelopeFields[envelope] != nil:
	case envelope != surehook.EnvelopePayload:
		c.BodyNotCompared = true
		c.note("a body in the " + string(envelope) + " envelope is not compared")
	case !utf8.Valid(body) || !rawjson.Valid(body, rawjson.MaxDepth):
		c.add(Difference{Kind: OtherBody, Message: "the body is not JSON that an event can have as its data", Hint: "an endpoint's transform can send a form, XML or text"})
	case len(bytes.TrimSpace(body)) != len(body):
		c.note("the body has whitespace around its JSON, which Surehook does not send")
	}
}

func (c *comparison) headers() {
	request := c.reading.wireRequest(nil)
	if at, ok := secondaryTime(c.request.Header, c.to.Keys.Secondary); ok {
		if _, stated := c.reading.timeFor(nil); !stated {
			request.Time = at
		}
	}
	request.EventHeaders = c.eventHeaders()
	if p := c.format.builtIn; p != nil {
		readBuiltIn(p, c.request.Header, request)
	}
	built, _ := c.to.Builder.Build(request, c.to.Keys)
	sent := map[string]bool{}
	for _, field := range built {
		sent[http.CanonicalHeaderKey(field.Name)] = true
		if !c.ignores(field.Name) {
			c.header(field)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.request.Header)) {
		if !sent[name] && !addedInTransit(name) && !c.ignores(name) && !c.reported(name) {
			c.extra(name)
		}
	}
}

// secondaryTime returns the time that a secondary signature states. s may be nil.
func secondaryTime(h http.Header, s *surehook.SecondarySignature) (time.Time, bool) {
	if s == nil {
		return time.Time{}, false
	}
	text := h.Get(s.TimestampHeader)
	if s.Format == "stripe" {
		text, _, _ = strings.Cut(strings.TrimPrefix(h.Get(s.Header), "t="), ",")
	}
	return parseTime(profiles.Timestamp, text)
}

// header compares a header that Surehook sends.
func (c *comparison) header(field egress.Field) {
	name := field.Name
	found := c.request.Header.Values(name)
	p := c.format.pattern(name)
	own := c.isOwn(name)
	secret := p != nil && p.secret()
	switch {
	case secret && c.format.unsigned(c.request):
		c.unsignedHeader(p)
	case len(found) == 0:
		c.missing(field, p, own)
	case len(found) > 1:
		c.add(*repeated(name))
	case own:
		c.ownHeader(field, found[0])
	case secret:
		c.secretHeader(p)
	case found[0] == field.Value:
	case c.reported(name):
	case p == nil:
		c.add(Difference{Kind: OtherHeader, Header: name, Message: "the header " + name + " differs from Surehook's default", Hint: "add it to the profile's headers",
			Recorded: c.shown(found[0]), Expected: field.Value})
	case found[0] == c.reading.build(c.to.Builder, p, c.to.Keys): // it has the other side of a reported contradiction
	default:
		d := Difference{Kind: OtherHeader, Header: name, Message: "the header " + name + " differs from the profile's", Expected: p.text,
			Hint: "correct the template, or the endpoint's uid or tenant if it has those; if only the application knows the value, " + eventHeaderHint}
		hasAddress := p.has(profiles.URL) || p.has(profiles.Path) // its query may hold a token
		if !accept.SecretHeader(name) && !hasAddress {
			d.Recorded = c.shown(found[0])
		}
		c.add(d)
	}
}

func (c *comparison) missing(field egress.Field, p *pattern, own bool) {
	d := Difference{Kind: MissingHeader, Header: field.Name, Message: "Surehook sends the header " + field.Name + ", but the recorded request lacks it"}
	switch {
	case own:
		d.Hint = "remove it from the endpoint's headers or authentication"
	case profiles.IsDefaultHeader(field.Name):
		d.Hint = fmt.Sprintf(`to leave it out, add %q: "" to the profile's headers`, field.Name)
	case p != nil:
		d.Hint = "remove it from the profile"
		d.Expected = p.text
	}
	c.add(d)
}

// ownHeader compares a header of the endpoint or its authentication. Neither value is shown.
func (c *comparison) ownHeader(field egress.Field, value string) {
	expected := strings.Trim(field.Value, " \t")
	credentials := c.to.Credentials
	if strings.EqualFold(field.Name, "Authorization") {
		if b := credentials.BasicAuth; b != nil {
			expected = "Basic " + base64.StdEncoding.EncodeToString([]byte(b.Username+":"+b.Password))
		}
		if scheme, _, _ := strings.Cut(value, " "); credentials.OAuth2 != nil && strings.EqualFold(scheme, "Bearer") {
			c.note("the OAuth 2.0 token was not compared")
			return
		}
	}
	// The placeholder stands for a token, so a recorded one is no match.
	if equal(value, expected) && value != credential.Hidden {
		return
	}
	if s := credentials.SecondarySignature; s != nil && strings.EqualFold(s.Header, field.Name) {
		c.add(Difference{Kind: NoMatch, Header: field.Name, Message: "the signature in " + field.Name + " does not match", Hint: "check the endpoint's secondary_signature"})
		return
	}
	c.add(Difference{Kind: OtherHeader, Header: field.Name, Message: "the header " + field.Name + " differs from the endpoint's", Hint: "check the endpoint's headers and authentication"})
}

// extra reports a header that Surehook does not send. Its value may be a credential.
func (c *comparison) extra(name string) {
	d := Difference{Kind: ExtraHeader, Header: name, Message: "the recorded request has the header " + name + ", but Surehook does not send it"}
	switch {
	case c.format.profile.Reserves(name), profiles.IsDefaultHeader(name):
		d.Hint = "the profile leaves it empty; correct its template"
	case accept.ForwardableHeader(name):
		d.Hint = "add it to the profile; if only the application knows its value, publish it in the event's headers and compare with --event-header " + name
	case accept.SecretHeader(name):
		d.Hint = "add it to the profile as a signature or with {secret}, or to the endpoint's headers"
	default:
		d.Hint = "add it to the profile, or compare with --ignore-header " + name + " if no receiver reads it"
	}
	c.add(d)
}

// addedInTransit reports whether a canonical name belongs to HTTP itself, or to a proxy.
func addedInTransit(name string) bool {
	switch name {
	case "Accept-Encoding", "Forwarded", "Via", "Http2-Settings", "Cdn-Loop", "True-Client-Ip", "X-Real-Ip", "X-Amzn-Trace-Id":
		return true
	}
	isPrefix := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	return egress.ReservedHeader(name) || slices.ContainsFunc([]string{"X-Forwarded-", "X-Envoy-", "Cf-"}, isPrefix)
}

// token matches text that may be a key or a signature which the profile does not describe as one.
var token = regexp.MustCompile(`[A-Za-z0-9+_=]{20}`)

// shown returns a recorded value for a Difference, or "" if it is long or may have a credential.
func (c *comparison) shown(value string) string {
	if len(value) > maxShown || token.MatchString(value) {
		return ""
	}
	secrets := slices.Concat(c.to.Keys.Texts(), credential.Secrets(c.to.Credentials), slices.Collect(maps.Values(c.to.Endpoint.Headers)))
	if containsAny(value, secrets) {
		return ""
	}
	return value
}
