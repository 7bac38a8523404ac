package recorded

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/signing"
)

// maxSignedHeader bounds the matching of a header that is not authenticated yet, in bytes.
const maxSignedHeader = 2048

// ErrLayout means that a header does not fit its template.
var ErrLayout = errors.New("a header does not have the expected form")

// Authenticator verifies the requests of an inbound source. It reads a request's values, and
// accepts it if a profile would send the same headers for them. It is safe for concurrent use.
type Authenticator struct {
	format    *Format
	signature *pattern
	keys      []*wire.Keys
}

// Proof describes an authentic request.
type Proof struct {
	Secret int                             // the index of the secret that signed it
	Time   time.Time                       // as the headers state it; the caller checks its age if it is signed
	Values map[profiles.Placeholder]string // as the headers state them, whether signed or not
}

// NewAuthenticator takes a valid signature with its defaults, and the templates of the other
// headers. Those must not have {secret}.
func NewAuthenticator(s surehook.ProfileSignature, headers map[string]string, secrets []string) (*Authenticator, error) {
	f := NewFormat(&surehook.ProfileDefinition{Envelope: surehook.EnvelopePayload, Headers: headers, Signatures: []surehook.ProfileSignature{s}})
	a := &Authenticator{format: f, signature: f.pattern(s.Header)}
	for _, secret := range secrets {
		keys, err := wire.ParseKeys(&f.profile, secret)
		if err != nil {
			return nil, err
		}
		a.keys = append(a.keys, keys)
	}
	return a, nil
}

// Authenticate checks a request that was sent to url, which may be empty if no template has
// {url}. Its errors quote nothing from the request.
func (a *Authenticator) Authenticate(r *Request, url string) (Proof, error) {
	if err := a.checkLengths(r); err != nil {
		return Proof{}, err
	}
	rd, builder := a.format.readAs(r, Receiver{URL: url})
	stated := rd.wireRequest(nil) // one set of values, so that no header can contradict the signed ones
	if err := cmp.Or(rd.checkTimeForms(), a.checkLayouts(r, builder, stated)); err != nil {
		return Proof{}, err
	}
	p := a.signature
	proof := Proof{Time: stated.Time, Values: rd.values}
	proof.Secret = slices.IndexFunc(a.keys, func(keys *wire.Keys) bool {
		built, signed := builder.Build(stated, keys)
		return p.carries(r.Header.Get(p.name), valueOf(built, p.name), signed.First())
	})
	if proof.Secret < 0 {
		return Proof{}, signing.ErrNoMatch
	}
	return proof, nil
}

// carries reports whether value is the built header, with any other signatures beside digest.
// It does not parse the built header, in which a stated value could pose as a signature.
func (p *pattern) carries(value, built, digest string) bool {
	before, after, _ := strings.Cut(built, digest)
	list, starts := strings.CutPrefix(value, before)
	list, ends := strings.CutSuffix(list, after)
	if !starts || !ends {
		return false
	}
	return slices.ContainsFunc(p.split(list), func(given string) bool {
		if p.signature.Encoding == "hex" {
			given = strings.ToLower(given)
		}
		return equal(given, digest)
	})
}

func (a *Authenticator) checkLengths(r *Request) error {
	for _, p := range a.format.patterns {
		value := r.Header.Get(p.name)
		if value == "" && !(wire.Header{Value: p.template}).Optional() {
			return signing.ErrMissingHeader
		}
		if len(value) > maxSignedHeader {
			return fmt.Errorf("%w: %s exceeds %d bytes", ErrLayout, p.name, maxSignedHeader)
		}
	}
	return nil
}

func (rd *reading) checkTimeForms() error {
	for _, placeholder := range times {
		text, stated := rd.values[placeholder]
		if !stated {
			continue
		}
		if fault, _ := checkForm(placeholder, text); fault != "" {
			return fmt.Errorf("%w: %s in %s %s", ErrLayout, placeholder, rd.sources[placeholder], fault)
		}
	}
	return nil
}

// checkLayouts compares the headers with their templates, without computing a signature.
func (a *Authenticator) checkLayouts(r *Request, builder *wire.Builder, stated *wire.Request) error {
	built, _ := builder.Build(stated, nil)
	for _, p := range a.format.patterns {
		var fits bool
		if p == a.signature {
			fits = p.loose.MatchString(r.Header.Get(p.name))
		} else {
			fits = !slices.ContainsFunc(r.Header.Values(p.name), func(value string) bool { return value != valueOf(built, p.name) })
		}
		if !fits {
			return fmt.Errorf("%w: %s", ErrLayout, p.name)
		}
	}
	return nil
}
