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

// Disagreement says how the documented bodies differ from those that the default profile would send.
type Disagreement struct {
	Types []string // those that would not arrive as documented

	Cause     string   // the first of them without the default envelope, or else the first
	DataPath  string   // of Cause
	Fields    []string // the top-level fields of its body
	Conflicts []string // those in which it differs from the default envelope

	OwnEnvelope string // the name of Surehook's envelope that all bodies have; may be empty
	Envelope    string // one that would send all types as documented, with their data path; may be empty
	// KeptWhole means that the default envelope matches the document, but the server already
	// has these types with the whole body as their data.
	KeptWhole bool
}

// IsBareData reports whether the body of Cause looks like no envelope at all.
func (d *Disagreement) IsBareData() bool {
	return d.OwnEnvelope == "" && !slices.ContainsFunc(d.Fields, isEnvelopeField)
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

// dataField is the member in which a stored type's data may lie, whatever its envelope.
const dataField = "data"

// chooseDataPath selects the data inside the bodies, if they all have the default envelope. Types
// that the server has are read as before, since their publishers rely on it, and new ones follow them.
func (c comparison) chooseDataPath() (keptWhole bool, err error) {
	if c.options.DataPath != nil {
		return false, nil
	}
	entries := slices.DeleteFunc(c.described(), func(e *entry) bool { return e.stored })
	sent := c.commonEnvelope(entries) == &c.server.Sent
	field := dataField
	if sent {
		field = c.server.Sent.Data
	}
	wrapped := c.withField(entries, field)
	if len(wrapped) == 0 {
		return false, nil
	}
	schemas, err := c.server.Schemas()
	if err != nil {
		return false, err
	}
	unwrapped := map[*entry]bool{}
	usual := sent
	for _, e := range slices.Backward(wrapped) {
		if inner, known := c.storesData(e, field, schemas[e.Name]); known {
			unwrapped[e] = inner
			usual = inner
			keptWhole = keptWhole || sent && !inner
		}
	}
	for _, e := range entries {
		unwrap, known := unwrapped[e]
		if !known && usual {
			unwrap = slices.Contains(wrapped, e) || len(schemas[e.Name]) == 0 && c.isEnvelope(e, &c.server.Sent)
		}
		if unwrap {
			e.DataPath = normalizePointer(field)
		}
	}
	return keptWhole, nil
}

// storesData reports whether a stored schema is more like one field of a type's body than like the whole body.
func (c comparison) storesData(e *entry, field string, stored json.RawMessage) (inner, known bool) {
	f, schema, _ := parseStored(stored)
	if schema == nil {
		return false, false
	}
	fields := f.inspect().documentedBody(schema).fields
	likeBody := similarity(fields, c.inspect().documentedBody(e.body).fields)
	likeData := similarity(fields, c.inspect().documentedBody(c.inspect().child(e.body, field)).fields)
	return likeData > likeBody, likeData != likeBody
}

// similarity is the Jaccard index of two sets.
func similarity(a, b []string) float64 {
	if len(a)+len(b) == 0 {
		return 1
	}
	common := 0
	for _, name := range a {
		if slices.Contains(b, name) {
			common++
		}
	}
	return float64(common) / float64(len(a)+len(b)-common)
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
	cause := differing[max(slices.IndexFunc(differing, func(e *entry) bool { return !c.isEnvelope(e, &c.server.Sent) }), 0)]
	a := &Disagreement{Cause: cause.Name, Fields: c.inspect().documentedBody(cause.body).fields, DataPath: cause.DataPath}
	a.Conflicts = c.envelopeConflicts(cause, &c.server.Sent)
	for _, e := range differing {
		a.Types = append(a.Types, e.Name)
	}
	for i := range c.server.Envelopes {
		v := &c.server.Envelopes[i]
		if !slices.ContainsFunc(entries, func(e *entry) bool { return !c.delivers(e, v) }) {
			a.Envelope = v.Name
			break
		}
	}
	if own := c.commonEnvelope(entries); own != nil {
		a.OwnEnvelope = own.Name
	}
	return a
}

func isEnvelopeField(name string) bool {
	return name == "data" || name == "payload" || isNameField(name)
}
