package recorded

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

const (
	standardPrefix = "webhook-"
	svixPrefix     = "svix-"
)

// FormatOf returns the format of any profile. That of a built-in profile cannot Verify or
// SignAgain: it only locates values, and an endpoint's wire.Signer makes the signatures.
func FormatOf(p *profiles.Profile) *Format {
	if p.Definition != nil {
		return NewFormat(p.Definition)
	}
	d := &surehook.ProfileDefinition{Envelope: p.Envelope, Headers: map[string]string{}}
	for _, h := range wire.NewBuilder(&surehook.Endpoint{}, p, "").Layout() {
		switch {
		case h.Signature != nil:
			d.Signatures = append(d.Signatures, surehook.ProfileSignature{Header: h.Name, Content: string(profiles.Body), Value: string(profiles.Signature),
				Algorithm: h.Signature.Algorithm, Encoding: h.Signature.Encoding})
		case h.Uses(profiles.ID, profiles.Timestamp, profiles.Type, profiles.Tenant):
			d.Headers[h.Name] = string(h.Value[0].Placeholder)
		}
	}
	f := NewFormat(d)
	f.builtIn = p
	return f
}

// readBuiltIn fills in the values for which custom profiles have no placeholder.
func readBuiltIn(p *profiles.Profile, h http.Header, r *wire.Request) {
	if number, err := strconv.Atoi(h.Get(p.AttemptHeader)); err == nil {
		r.Number = number
	}
	r.Sequence, _ = strconv.ParseInt(h.Get(p.SequenceHeader), 10, 64) // most events have none
	r.OccurredAt = h.Get(p.TimeHeader)
	r.AttemptID = cmp.Or(h.Get(p.DeliveryHeader), r.AttemptID)
}

// addForBuiltIn reports a difference from a profile that the user cannot edit. The headers
// in which any two senders of a format differ get only a note.
func (c *comparison) addForBuiltIn(d Difference) {
	switch {
	case c.isOwn(d.Header):
	case hasName([]string{"User-Agent", "Accept"}, d.Header):
		c.note("Surehook sends its own " + d.Header + "; if a receiver checks it, set it in the endpoint's headers")
		return
	case d.Kind == MissingHeader && c.isAddition(d.Header):
		c.note("the profile " + c.format.builtIn.Name + " adds headers that the old sender does not send")
		return
	case d.Hint == payloadHint:
		d.Hint = "to send the application's own body, set the endpoint's envelope to payload, or use the svix profile"
	case d.Kind == ExtraHeader && strings.HasPrefix(strings.ToLower(d.Header), svixPrefix):
		d.Hint = "the svix profile sends svix-id, svix-timestamp and svix-signature"
	case d.Kind == ExtraHeader, d.Kind == OtherHeader:
		d.Hint = "set it in the endpoint's headers, publish it with each event and compare with --event-header, or use a custom profile"
	case d.Kind == MissingHeader && d.Hint != unsignedHint:
		d.Hint = "the endpoint has a built-in profile; for another format, compare with --profile"
	}
	c.Differences = append(c.Differences, d)
}

// isAddition reports whether a header is Surehook's own, or another name for one that the request has.
func (c *comparison) isAddition(header string) bool {
	name := strings.ToLower(header)
	if strings.HasPrefix(name, "surehook-") {
		return true
	}
	if !c.format.builtIn.SvixHeaders {
		return false
	}
	name = strings.TrimPrefix(strings.TrimPrefix(name, svixPrefix), standardPrefix)
	return c.request.Header.Get(svixPrefix+name)+c.request.Header.Get(standardPrefix+name) != ""
}
