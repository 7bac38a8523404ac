package recorded

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

var times = profiles.Times

// Format reads the requests of one custom profile. It is safe for concurrent use.
type Format struct {
	profile  profiles.Profile
	patterns []*pattern // those with fewer placeholders first, because they are less ambiguous

	builtIn *profiles.Profile // see FormatOf; nil for a custom profile
}

// NewFormat takes a normalized definition.
func NewFormat(d *surehook.ProfileDefinition) *Format {
	f := &Format{profile: profiles.New("custom", d)}
	for _, name := range slices.Sorted(maps.Keys(d.Headers)) {
		if d.Headers[name] != "" {
			f.patterns = append(f.patterns, newPattern(name, d.Headers[name], nil))
		}
	}
	for i, s := range d.Signatures {
		f.patterns = append(f.patterns, newPattern(s.Header, s.Value, &d.Signatures[i]))
	}
	slices.SortStableFunc(f.patterns, func(a, b *pattern) int { return len(a.fields) - len(b.fields) })
	return f
}

// Profile returns the profile that f reads.
func (f *Format) Profile() *profiles.Profile { return &f.profile }

// pattern returns nil if the profile has no such header.
func (f *Format) pattern(header string) *pattern {
	for _, p := range f.patterns {
		if strings.EqualFold(p.name, header) {
			return p
		}
	}
	return nil
}

// HasHeader reports whether the profile sends a header.
func (f *Format) HasHeader(name string) bool { return f.pattern(name) != nil }

// SendsSecretIn reports whether a header has the secret itself.
func (f *Format) SendsSecretIn(name string) bool {
	p := f.pattern(name)
	return p != nil && p.has(profiles.Secret)
}

// Authenticates reports whether requests have a signature or the secret.
func (f *Format) Authenticates() bool { return slices.ContainsFunc(f.patterns, (*pattern).secret) }

// Identity is what a request says about itself. A field is empty if it says nothing.
type Identity struct {
	ID       string
	Tenant   string
	Endpoint string
	Attempt  int
}

// Identify returns what a request says about its event and its endpoint.
func (f *Format) Identify(r *Request) Identity {
	rd := f.read(r, f.profile.Envelope, nil)
	id := Identity{ID: cmp.Or(rd.values[profiles.ID], rd.values[profiles.DeliveryID]), Tenant: rd.values[profiles.Tenant], Endpoint: rd.values[profiles.Endpoint]}
	if retry, err := strconv.Atoi(rd.values[profiles.Retry]); err == nil {
		id.Attempt = retry + 1
	}
	return id
}

// reading has the values that were recovered from one request.
type reading struct {
	request  *Request
	values   values                          // the first that was found for each placeholder
	sources  map[profiles.Placeholder]string // where, such as "the header X-Event"
	own      map[*pattern]values             // of each header that has its template's layout
	bodyTime time.Time                       // zero if the body has none
	problems []Difference
}

// read recovers a request's values. given has those that the endpoint determines.
func (f *Format) read(r *Request, envelope surehook.Envelope, given values) *reading {
	rd := &reading{request: r, values: values{}, sources: map[profiles.Placeholder]string{}, own: map[*pattern]values{}}
	maps.Copy(rd.values, given)
	rd.values[profiles.Path] = wire.RequestPath(cmp.Or(given[profiles.URL], r.Target))
	given = maps.Clone(rd.values)
	stamp := f.profile.Definition.BodyTimestamp
	rd.readEnvelope(envelope, stamp)
	for _, p := range f.patterns {
		if found := r.Header.Values(p.name); len(found) > 0 {
			rd.readHeader(p, found[0], given)
		}
	}
	if stamp != nil {
		rd.readBodyTime(stamp)
	}
	rd.checkTimesAgree()
	return rd
}

func (rd *reading) readHeader(p *pattern, value string, given values) {
	texts, ok := p.match(value, rd.values)
	if !ok {
		return
	}
	own := values{}
	for i, placeholder := range p.fields {
		_, isGiven := given[placeholder]
		if isGiven || placeholder == profiles.Secret || placeholder == profiles.Signature {
			continue // the rebuilt header shows whether these match
		}
		own[placeholder] = texts[i]
		rd.add(placeholder, texts[i], "the header "+p.name, p.name)
	}
	rd.own[p] = own
}

// add records a value, and reports it if Surehook could not have written it.
func (rd *reading) add(placeholder profiles.Placeholder, text, source, header string) {
	if fault, hint := checkForm(placeholder, text); fault != "" {
		rd.problems = append(rd.problems, Difference{Kind: WrongForm, Header: header, Message: string(placeholder) + " in " + source + " " + fault, Hint: hint})
	}
	first, seen := rd.values[placeholder]
	if !seen {
		rd.values[placeholder] = text
		rd.sources[placeholder] = source
		return
	}
	if first != text {
		rd.contradict(string(placeholder), rd.sources[placeholder], source, header)
	}
}

func (rd *reading) contradict(what, first, second, header string) {
	rd.problems = append(rd.problems, Difference{Kind: Contradiction, Header: header, Message: what + " differs between " + first + " and " + second,
		Hint: "Surehook sends the same value in both; if they mean different things, change one of the templates"})
}

func (rd *reading) checkTimesAgree() {
	var first profiles.Placeholder
	var firstTime time.Time
	for _, placeholder := range times {
		at, ok := parseTime(placeholder, rd.values[placeholder])
		if !ok || !exactly[placeholder].MatchString(rd.values[placeholder]) {
			continue
		}
		if first == "" {
			first = placeholder
			firstTime = at
		}
		if at.Unix() != firstTime.Unix() {
			rd.contradict("the time", rd.sources[first], rd.sources[placeholder], "")
		}
	}
}

// exactly has the anchored expressions of shapes.
var exactly = func() map[profiles.Placeholder]*regexp.Regexp {
	all := map[profiles.Placeholder]*regexp.Regexp{}
	for placeholder, shape := range shapes {
		all[placeholder] = regexp.MustCompile("^" + shape + "$")
	}
	return all
}()

const eventHeaderHint = "publish the value in the event's headers instead, and remove this header from the profile"

// checkForm returns why Surehook cannot send a text for a placeholder, or "".
func checkForm(placeholder profiles.Placeholder, text string) (fault, hint string) {
	shape := exactly[placeholder]
	switch {
	case placeholder == profiles.Type && !accept.ValidType(text):
		return "is not a valid event type", eventHeaderHint
	case placeholder == profiles.ID && !accept.EventID(text):
		return "is not a valid event ID, which has up to 200 of A-Z a-z 0-9 _ : -", eventHeaderHint
	case shape == nil, shape.MatchString(text):
		return "", ""
	case placeholder == profiles.AttemptID:
		return "is not a lowercase UUID with hyphens", "if it stays the same in a retry, use {id}"
	case placeholder == profiles.DeliveryID:
		return "is not a lowercase UUID with hyphens", "use {id}, and publish the value as the event's ID"
	case placeholder == profiles.Retry:
		return "is not a retry number", "{retry} is empty on the first attempt, and then counts from 1"
	case placeholder == profiles.Method:
		return "is not a method in uppercase", ""
	case exactly[profiles.Timestamp].MatchString(text):
		return "is in seconds", "use {timestamp}"
	case exactly[profiles.TimestampMS].MatchString(text):
		return "is in milliseconds", "use {timestamp_ms}"
	case exactly[profiles.TimestampRFC3339].MatchString(text):
		return "is a date and time", "use {timestamp_rfc3339}"
	case placeholder == profiles.TimestampRFC3339:
		return "is not in UTC to the second, as in 2026-01-31T12:00:00Z", ""
	}
	return "is not a Unix time", ""
}

func parseTime(placeholder profiles.Placeholder, text string) (time.Time, bool) {
	if placeholder == profiles.TimestampRFC3339 {
		at, err := time.Parse(time.RFC3339, text)
		return at, err == nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if placeholder == profiles.TimestampMS {
		return time.UnixMilli(n), err == nil
	}
	return time.Unix(n, 0), err == nil
}

// valuesFor returns the request's values, with those of one header in place of any that contradict them.
func (rd *reading) valuesFor(p *pattern) values {
	v := maps.Clone(rd.values)
	maps.Copy(v, rd.own[p])
	return v
}

// timeFor returns the attempt's time, preferably from a placeholder that a header uses. p may be nil.
func (rd *reading) timeFor(p *pattern) (at time.Time, stated bool) {
	v := rd.valuesFor(p)
	order := times
	if p != nil {
		order = slices.Concat(p.usedTimes(), times)
	}
	for _, placeholder := range order {
		at, ok := parseTime(placeholder, v[placeholder])
		if !ok {
			continue
		}
		if precise, ok := parseTime(profiles.TimestampMS, v[profiles.TimestampMS]); ok && precise.Unix() == at.Unix() {
			return precise, true
		}
		return at, true
	}
	return rd.request.Time, false
}

// usedTimes returns the time placeholders that a header signs, and then those that it shows.
func (p *pattern) usedTimes() []profiles.Placeholder {
	return slices.Concat(p.signedTimes(), slices.DeleteFunc(slices.Clone(times), func(t profiles.Placeholder) bool { return !p.has(t) }))
}

func (p *pattern) signedTimes() []profiles.Placeholder {
	return slices.DeleteFunc(slices.Clone(times), func(t profiles.Placeholder) bool { return !p.signs(t) })
}

func (p *pattern) signs(placeholder profiles.Placeholder) bool {
	return p.signature != nil && strings.Contains(p.signature.Content, string(placeholder))
}

// wireRequest returns the input from which the builder makes a header. p may be nil. A value
// that the request does not state gets a stand-in, so that its header is found to be missing.
func (rd *reading) wireRequest(p *pattern) *wire.Request {
	const unknown = "unknown"
	v := rd.valuesFor(p)
	retry, _ := strconv.Atoi(v[profiles.Retry]) // empty on the first attempt
	at, _ := rd.timeFor(p)
	return &wire.Request{
		ID:         cmp.Or(v[profiles.ID], unknown),
		Type:       cmp.Or(v[profiles.Type], unknown),
		AttemptID:  cmp.Or(v[profiles.AttemptID], unknown),
		DeliveryID: cmp.Or(v[profiles.DeliveryID], unknown),
		Tenant:     v[profiles.Tenant],
		URL:        cmp.Or(v[profiles.URL], v[profiles.Path]),
		Number:     retry + 1,
		Time:       at,
		Body:       rd.request.Body,
	}
}

// unstated returns the placeholders that a header signs, but whose values are unknown.
func (rd *reading) unstated(p *pattern) (names []string) {
	if p.signature == nil {
		return nil
	}
	v := rd.valuesFor(p)
	_, hasTime := rd.timeFor(p)
	for _, part := range profiles.Parse(p.signature.Content) {
		_, known := v[part.Placeholder]
		switch part.Placeholder {
		case "", profiles.Body, profiles.Retry, profiles.Method:
			known = true
		case profiles.Timestamp, profiles.TimestampRFC3339:
			known = hasTime
		}
		if !known && !slices.Contains(names, string(part.Placeholder)) {
			names = append(names, string(part.Placeholder))
		}
	}
	return names
}
