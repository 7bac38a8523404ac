package recorded

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// Receiver is what a receiver knows without the request. Empty fields are taken from the request.
type Receiver struct{ URL, Tenant, Endpoint string }

// Verification is the result of Verify.
type Verification struct {
	Failures []Difference // the signatures and secrets that do not match
	Problems []Difference // other faults of the request, which may explain them
	// SignedTimes are the times that the signatures cover. A body's time field that cannot be read is the zero time.
	SignedTimes []time.Time
}

// Verify checks every signature and every header with the secret. Each must match under one of the keys.
func (f *Format) Verify(r *Request, rc Receiver, keys ...*wire.Keys) Verification {
	urls := []string{rc.URL}
	if rc.URL == "" && r.Host != "" && f.profile.Uses(profiles.URL) {
		urls = r.URLs()
	}
	var v Verification
	for _, rc.URL = range urls {
		if v = f.verifyAt(r, rc, keys); len(v.Failures) == 0 {
			break
		}
	}
	return v
}

func (f *Format) verifyAt(r *Request, rc Receiver, keys []*wire.Keys) (v Verification) {
	rd, builder := f.readAs(r, rc)
	v.Problems = rd.problems
	for _, p := range f.patterns {
		if !p.secret() {
			continue
		}
		var built []string
		for _, k := range keys {
			built = append(built, rd.build(builder, p, k))
		}
		if d := rd.checkSecret(p, built); d != nil {
			v.Failures = append(v.Failures, *d)
		}
		if len(p.signedTimes()) > 0 {
			at, _ := rd.timeFor(p)
			v.SignedTimes = append(v.SignedTimes, at)
		}
	}
	if d := f.profile.Definition; d.BodyTimestamp != nil && len(d.Signatures) > 0 {
		v.SignedTimes = append(v.SignedTimes, rd.bodyTime)
	}
	return v
}

// readAs reads a request for a receiver, and returns the builder of an endpoint that could have sent it.
func (f *Format) readAs(r *Request, rc Receiver) (*reading, *wire.Builder) {
	given := values{profiles.URL: rc.URL, profiles.Tenant: rc.Tenant, profiles.Endpoint: rc.Endpoint, profiles.Method: r.Method}
	maps.DeleteFunc(given, func(_ profiles.Placeholder, text string) bool { return text == "" })
	rd := f.read(r, f.profile.Envelope, given)
	e := &surehook.Endpoint{UID: rd.values[profiles.Endpoint], Method: r.Method}
	return rd, wire.NewBuilder(e, &f.profile, "")
}

// SignAgain gives a request a new time and new signatures, and keeps its other values.
func (f *Format) SignAgain(r *Request, rc Receiver, keys *wire.Keys, now time.Time) error {
	rd, builder := f.readAs(r, rc)
	for _, placeholder := range times {
		rd.values[placeholder] = "0" // any time: it is replaced below
	}
	for _, p := range f.patterns {
		if names := rd.unstated(p); len(names) > 0 {
			return fmt.Errorf("%s signs %s, which the request does not state", p.name, strings.Join(names, " and "))
		}
	}
	next := rd.wireRequest(nil)
	next.Time = now
	next.Body = wire.StampBody(&f.profile, r.Body, now)
	built, _ := builder.Build(next, keys)
	for _, p := range f.patterns {
		if p.secret() || len(p.usedTimes()) > 0 {
			r.Header.Set(p.name, valueOf(built, p.name))
		}
	}
	r.Body = next.Body
	return nil
}

// build returns the value that Surehook would give a header of the profile.
func (rd *reading) build(builder *wire.Builder, p *pattern, keys *wire.Keys) string {
	built, _ := builder.Build(rd.wireRequest(p), keys)
	return valueOf(built, p.name)
}

func valueOf(fields []egress.Field, name string) string {
	for _, f := range fields {
		if strings.EqualFold(f.Name, name) {
			return f.Value
		}
	}
	return ""
}

// checkSecret returns nil if a header with a signature or the secret matches one of the built
// values. Which difference it returns depends on the request alone.
func (rd *reading) checkSecret(p *pattern, built []string) *Difference {
	header := rd.request.Header
	value := header.Get(p.name)
	d := &Difference{Kind: NoMatch, Header: p.name, Message: "the signature in " + p.name + " does not match",
		Hint: "check the secret, and the signature's content in the profile"}
	switch {
	case len(header.Values(p.name)) == 0:
		return &Difference{Kind: MissingHeader, Header: p.name, Message: "the header " + p.name + " is missing", Expected: p.text}
	case len(header.Values(p.name)) > 1:
		return repeated(p.name)
	case p.signature == nil && anyEqual([]string{value}, built):
		return nil
	case p.signature == nil:
		d.Message = "the secret in " + p.name + " does not match"
		d.Hint = "check the secret, and the header's template"
		return d
	}
	digests := p.signatures(value)
	if digests == nil {
		d.Kind = WrongForm
		d.Message = fmt.Sprintf("the header %s does not have the form %s, with %d %s characters per signature", p.name, p.text, len(p.digest), p.signature.Encoding)
		d.Hint = "check the signature's value, algorithm and encoding in the profile; several signatures need a separator"
		return d
	}
	for _, candidate := range built {
		if p.sameSignature(value, candidate) {
			return nil
		}
	}
	for _, placeholder := range p.signedTimes() {
		if text, stated := rd.valuesFor(p)[placeholder]; stated && !exactly[placeholder].MatchString(text) {
			d.Message = "the signature in " + p.name + " cannot be checked, because Surehook would write the signed " + string(placeholder) + " in another form"
			d.Hint = "this says nothing about the secret; correct the time's placeholder first"
			return d
		}
	}
	if names := rd.unstated(p); len(names) > 0 {
		d.Message += ", and the request does not state the signed " + strings.Join(names, " and ")
		d.Hint = "a signed value must be in one of the profile's headers, or be known to the receiver"
	}
	return d
}

// sameSignature reports whether two values of a header share a signature and all text around
// their signatures. Either sender may have added the signatures of its other secrets.
func (p *pattern) sameSignature(value, built string) bool {
	theirs := p.signatures(value)
	ours := p.signatures(built)
	separator := p.signature.Separator
	layout := strings.Replace(built, strings.Join(ours, separator), "", 1)
	return anyEqual(theirs, ours) && layout == strings.Replace(value, strings.Join(theirs, separator), "", 1)
}

func anyEqual(these, those []string) (found bool) {
	for _, a := range these {
		for _, b := range those {
			found = cmp.Or(equal(a, b), found)
		}
	}
	return found
}

func repeated(name string) *Difference {
	return &Difference{Kind: OtherHeader, Header: name, Message: "the header " + http.CanonicalHeaderKey(name) + " appears more than once"}
}
