package apidoc

import (
	"encoding/json"
	"slices"
)

// Server describes the server that the types are imported into.
type Server struct {
	Sent      Envelope   // by the default profile
	Envelopes []Envelope // that a profile can choose
	// Schemas returns the stored schemas by the names of their types. It is called at most once.
	Schemas func() (map[string]json.RawMessage, error)
}

// BodyKind classifies the body that a document describes.
type BodyKind int

// The kinds of bodies.
const (
	BareData BodyKind = iota
	ForeignEnvelope
	OwnEnvelope // one that Surehook can build
)

// Disagreement says how the documented bodies differ from those that the default profile would send.
type Disagreement struct {
	Kind     BodyKind
	Fields   []string // the top-level fields of the first body that differs
	DataPath string   // of that type

	Types     []string // those that would not arrive as documented
	Conflicts []string // the top-level fields that the default envelope lacks or sets otherwise
	Envelope  string   // one that would send all types as documented, with this data path; may be empty
	// KeptWhole means that the default envelope matches the document, but the server already
	// has these types with the whole body as their data.
	KeptWhole bool
}

// comparison compares the documented bodies of an import with a server's envelopes.
type comparison struct {
	*reader
	server *Server
}

// compareWithServer also chooses the data path.
func (r *reader) compareWithServer() (*Disagreement, error) {
	var server *Server
	var err error
	if r.options.Server != nil {
		server, err = r.options.Server()
	}
	if server == nil {
		return nil, err
	}
	c := comparison{r, server}
	keptWhole, err := c.chooseDataPath()
	if err != nil {
		return nil, err
	}
	d := c.disagreement()
	if d != nil {
		d.KeptWhole = keptWhole
	}
	return d, nil
}

// described returns the entries whose documents describe a request body.
func (r *reader) described() []*entry {
	return slices.DeleteFunc(slices.Clone(r.entries), func(e *entry) bool { return e.body == nil || e.verbatim || e.edited })
}

// chooseDataPath selects the data inside the bodies, if they all have an envelope that the server
// builds. Types that the server already has are read as before, since their publishers rely on it.
func (c comparison) chooseDataPath() (keptWhole bool, err error) {
	entries := slices.DeleteFunc(c.described(), func(e *entry) bool { return e.stored })
	if c.options.DataPath != nil || len(entries) == 0 {
		return false, nil
	}
	v := c.commonEnvelope(entries)
	if v == nil {
		return false, nil
	}
	schemas, err := c.server.Schemas()
	if err != nil {
		return false, err
	}
	sent := v == &c.server.Sent
	unwrap := sent
	entries = c.withField(entries, v.Data)
	if i := slices.IndexFunc(entries, func(e *entry) bool { return len(schemas[e.Name]) > 0 }); i >= 0 {
		unwrap = !describesEnvelope(schemas[entries[i].Name], v)
	}
	if !unwrap {
		return sent, nil
	}
	for _, e := range c.entries {
		if !e.stored {
			e.DataPath = v.dataPath()
		}
	}
	return false, nil
}

// commonEnvelope returns an envelope that all entries have, or nil. It prefers the default one.
func (c comparison) commonEnvelope(entries []*entry) *Envelope {
	candidates := []*Envelope{&c.server.Sent}
	for i := range c.server.Envelopes {
		candidates = append(candidates, &c.server.Envelopes[i])
	}
	for _, v := range candidates {
		common := !slices.ContainsFunc(entries, func(e *entry) bool { return !c.isEnvelope(e, v) })
		if common && len(c.withField(entries, v.Data)) > 0 {
			return v
		}
	}
	return nil
}

func (c comparison) withField(entries []*entry, name string) []*entry {
	return slices.DeleteFunc(slices.Clone(entries), func(e *entry) bool { return c.inspect().child(e.body, name) == nil })
}

// describesEnvelope reports whether a stored schema has an envelope's data and type name.
func describesEnvelope(stored json.RawMessage, v *Envelope) bool {
	f, schema, _ := parseStored(stored)
	if schema == nil {
		return false
	}
	return !slices.ContainsFunc(v.Members, func(m EnvelopeMember) bool {
		essential := m.HasTypeName || m.Name == v.Data
		return essential && f.inspect().child(schema, m.Name) == nil
	})
}

// delivers reports whether an envelope sends a type's data as the documented body.
func (c comparison) delivers(e *entry, v *Envelope) bool {
	if e.DataPath != v.dataPath() {
		return false
	}
	_, ok := c.conflicts(e, v)
	return ok
}

// disagreement returns nil if the default profile sends every type as it is documented.
func (c comparison) disagreement() *Disagreement {
	entries := c.described()
	differing := slices.DeleteFunc(slices.Clone(entries), func(e *entry) bool { return c.delivers(e, &c.server.Sent) })
	if len(differing) == 0 {
		return nil
	}
	a := &Disagreement{Fields: c.inspect().documentedBody(differing[0].body).fields, DataPath: differing[0].DataPath}
	for _, e := range differing {
		a.Types = append(a.Types, e.Name)
		fields, _ := c.conflicts(e, &c.server.Sent)
		for _, name := range fields[:min(len(fields), maxAlternatives)] {
			a.Conflicts = appendNew(a.Conflicts[:min(len(a.Conflicts), maxAlternatives)], name)
		}
	}
	for i := range c.server.Envelopes {
		v := &c.server.Envelopes[i]
		if !slices.ContainsFunc(entries, func(e *entry) bool { return !c.delivers(e, v) }) {
			a.Envelope = v.Name
			break
		}
	}
	switch {
	case c.commonEnvelope(entries) != nil:
		a.Kind = OwnEnvelope
	case slices.ContainsFunc(a.Fields, isEnvelopeField):
		a.Kind = ForeignEnvelope
	}
	return a
}

func isEnvelopeField(name string) bool {
	return name == "data" || name == "payload" || isNameField(name)
}
