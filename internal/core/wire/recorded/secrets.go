package recorded

import (
	"cmp"
	"crypto/subtle"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

const unsignedHint = "if the hook has no secret in the old sender, its receiver checks none: compare with --accept-unsigned"

// signaturesIn returns the signatures in a header's value. p must be a signature's pattern.
func (f *Format) signaturesIn(p *pattern, value string) []string {
	if f.builtIn != nil {
		return strings.Fields(value) // each with its version, which decides its length
	}
	return p.signatures(value)
}

// unsigned reports whether every signature and secret of the profile is empty or absent.
func (f *Format) unsigned(r *Request) bool {
	return !slices.ContainsFunc(f.patterns, func(p *pattern) bool {
		return p.secret() && slices.ContainsFunc(r.Header.Values(p.name), p.filled)
	})
}

// filled is false if a value is empty, or has the template's layout without a signature or secret.
func (p *pattern) filled(value string) bool {
	texts, ok := p.match(value, nil)
	if !ok {
		return value != ""
	}
	for i, placeholder := range p.fields {
		isSecret := placeholder == profiles.Signature || placeholder == profiles.Secret
		if isSecret && texts[i] != "" {
			return true
		}
	}
	return false
}

func (c *comparison) unsignedHeader(p *pattern) {
	if c.opt.AcceptUnsigned {
		c.note("the request is unsigned, so it does not prove the endpoint's secret; Surehook signs every request")
		return
	}
	d := Difference{Kind: WrongForm, Header: p.name, Message: "the request is unsigned: " + p.name + " has no signature", Hint: unsignedHint}
	switch {
	case len(c.request.Header.Values(p.name)) == 0:
		d.Kind = MissingHeader
		d.Message = "the request is unsigned, or has another format: it lacks " + p.name
	case p.signature == nil:
		d.Kind = NoMatch
		d.Message = "the request is unsigned: " + p.name + " has no secret"
	}
	c.add(d)
}

// secretHeader compares a header that has a signature or the secret.
func (c *comparison) secretHeader(p *pattern) {
	built := c.reading.build(c.to.Builder, p, c.to.Keys)
	if c.format.builtIn == nil {
		if d := c.reading.checkSecret(p, []string{built}); d != nil {
			c.add(*d)
			return
		}
	}
	if p.signature == nil {
		return
	}
	theirs := c.format.signaturesIn(p, c.request.Header.Get(p.name))
	ours := c.format.signaturesIn(p, built)
	unknown := func(signature string) bool { return !anyEqual([]string{signature}, ours) }
	switch {
	case !anyEqual(theirs, ours):
		c.add(Difference{Kind: NoMatch, Header: p.name, Message: "the signature in " + p.name + " does not match", Hint: "check the secret"})
	case slices.ContainsFunc(theirs, unknown):
		c.UnknownSecret = true
		c.note("the old sender signed " + p.name + " with more secrets than Surehook has; a receiver that knows only another one would refuse Surehook's requests")
	case !anyEqual(theirs, ours[:1]):
		c.OnlyPreviousSecret = true
	case anyEqual(theirs, ours[1:]):
		c.note("the old sender also signs with the endpoint's previous secret; its receiver needs the current one before the overlap ends")
	}
}

// SignedBy returns a test of whether an endpoint with f's profile has a secret that signed a
// request. It reads the request once, so a test costs much less than Compare.
func (f *Format) SignedBy(r *Request) func(*wire.Signer) bool {
	i := slices.IndexFunc(f.patterns, func(p *pattern) bool { return p.secret() && p.filled(r.Header.Get(p.name)) })
	if i < 0 {
		return func(*wire.Signer) bool { return false }
	}
	p := f.patterns[i]
	value := r.Header.Get(p.name)
	matches := func(built string) bool { return equal(built, value) }
	if p.signature != nil {
		theirs := f.signaturesIn(p, value)
		theirs = theirs[:min(len(theirs), maxTriedSignatures)]
		matches = func(built string) bool { return containsAny(built, theirs) }
		if f.builtIn != nil { // a part of a signature must not match
			matches = func(built string) bool { return anyEqual(theirs, strings.Fields(built)) }
		}
	}
	urls := []string{""} // the endpoint's
	if f.profile.Uses(profiles.URL) {
		urls = append(urls, r.URLs()...)
	}
	stated := f.read(r, f.profile.Envelope, nil).wireRequest(p)
	builderOf := f.headerBuilder(p)
	return func(s *wire.Signer) bool {
		return slices.ContainsFunc(urls, func(url string) bool {
			request := *stated
			request.URL = url
			request.Tenant = cmp.Or(s.Endpoint.Tenant, stated.Tenant)
			built, _ := builderOf(s).Build(&request, s.Keys)
			return matches(valueOf(built, p.name))
		})
	}
}

// headerBuilder returns builders for one header, which skip the profile's other signatures.
func (f *Format) headerBuilder(p *pattern) func(*wire.Signer) *wire.Builder {
	if f.builtIn != nil || p.signature == nil {
		return func(s *wire.Signer) *wire.Builder { return s.Builder }
	}
	only := profiles.New(f.profile.Name, &surehook.ProfileDefinition{Signatures: []surehook.ProfileSignature{*p.signature}})
	return func(s *wire.Signer) *wire.Builder { return wire.NewBuilder(s.Endpoint, &only, "") }
}

// maxTriedSignatures bounds the work that one header causes for each endpoint.
const maxTriedSignatures = 16

// containsAny searches a text in a time that depends only on the lengths.
func containsAny(text string, parts []string) bool {
	found := 0
	for _, part := range parts {
		for i := 0; part != "" && i+len(part) <= len(text); i++ {
			found |= subtle.ConstantTimeCompare([]byte(text[i:i+len(part)]), []byte(part))
		}
	}
	return found != 0
}
