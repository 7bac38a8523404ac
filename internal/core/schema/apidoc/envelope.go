package apidoc

import (
	"regexp"
	"slices"
)

// Envelope describes the body that a profile builds from an event.
type Envelope struct {
	Name      string
	Data      string // the member that holds the data; empty if the body is the data
	Members   []EnvelopeMember
	EditsData bool // it omits the data, or adds to it
}

// EnvelopeMember is a field that an envelope sets.
type EnvelopeMember struct {
	Name        string
	Type        string // a JSON Schema type; empty for the data
	Format      string
	Constant    string // its value, if that is always the same string
	Nullable    bool
	Optional    bool
	HasTypeName bool // its value is the event type's name
	HasID       bool // its value is the event's ID
	Description string
}

func (v *Envelope) dataPath() string { return normalizePointer(v.Data) }

func (v *Envelope) member(name string) *EnvelopeMember {
	i := slices.IndexFunc(v.Members, func(m EnvelopeMember) bool { return m.Name == name })
	if i < 0 {
		return nil
	}
	return &v.Members[i]
}

// documentedBody is the top level of an event type's body.
type documentedBody struct {
	schemas  []*node // all that can apply to it
	fields   []string
	required []string
	complete bool // no limit was reached
}

func (in *inspector) documentedBody(schema *node) documentedBody {
	body := documentedBody{schemas: in.branches(schema)}
	for _, s := range body.schemas {
		for name, property := range s.get("properties").all() {
			if in.step() && !isWriteOnly(property) {
				body.fields = appendNew(body.fields, name)
			}
		}
		for _, name := range s.get("required").all() {
			if in.step() {
				body.fields = appendNew(body.fields, name.text)
				body.required = append(body.required, name.text)
			}
		}
	}
	body.complete = in.steps <= maxInspected
	return body
}

func appendNew(list []string, item string) []string {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}

// conflicts returns the top-level fields in which an envelope differs from a type's documented
// body. ok is true if every body that it builds from valid data is valid and complete. Whatever
// cannot be decided counts as a conflict, since sending the whole body is always correct.
func (c comparison) conflicts(e *entry, v *Envelope) (fields []string, ok bool) {
	if v.EditsData {
		return nil, false
	}
	if len(v.Members) == 0 {
		return nil, true
	}
	body := c.inspect().documentedBody(e.body)
	for _, name := range body.fields {
		m := v.member(name)
		switch {
		case m == nil && v.Data == "": // part of the data
		case m == nil, m.Optional && slices.Contains(body.required, name):
			fields = append(fields, name)
		}
	}
	for i := range v.Members {
		m := &v.Members[i]
		if slices.ContainsFunc(body.schemas, func(s *node) bool { return !c.allowsMember(e, s, m, body) }) {
			fields = append(fields, m.Name)
		}
	}
	plain := v.Data == "" || !slices.ContainsFunc(body.schemas, hasConditions)
	return fields, len(fields) == 0 && plain && body.complete
}

// hasConditions reports whether an object's schema has rules besides those for its named fields.
func hasConditions(schema *node) bool {
	return slices.ContainsFunc([]string{"if", "not", "const", "enum", "patternProperties", "propertyNames", "minProperties", "maxProperties",
		"dependencies", "dependentRequired", "dependentSchemas", "items"}, schema.has)
}

func (c comparison) allowsMember(e *entry, object *node, m *EnvelopeMember, body documentedBody) bool {
	schema := first(object.get("properties", m.Name), object.get("additionalProperties"))
	if !slices.Contains(body.fields, m.Name) {
		schema = first(schema, object.get("unevaluatedProperties"))
	}
	if m.Type == "" {
		return schema.str() != "false"
	}
	value := m.Constant
	if m.HasTypeName {
		value = e.Name
	}
	return c.inspect().allows(schema, m, value)
}

// allows reports whether a schema accepts every value of a member. value is empty if it varies.
func (in *inspector) allows(schema *node, m *EnvelopeMember, value string) bool {
	if !schema.is(kindObject) {
		return schema.str() != "false"
	}
	for _, s := range in.conjuncts(schema) {
		for keyword := range s.all() {
			if !in.keywordAllows(s, keyword, m, value) {
				return false
			}
		}
	}
	return in.steps <= maxInspected
}

func (in *inspector) keywordAllows(schema *node, keyword string, m *EnvelopeMember, value string) bool {
	rule := schema.get(keyword)
	switch keyword {
	case "$ref", "allOf": // among the conjuncts
		return true
	case "anyOf", "oneOf":
		return slices.ContainsFunc(rule.members, func(option member) bool { return in.step() && in.allows(option.value, m, value) })
	case "type":
		takesNull := namesType(rule, "null") || schema.get("nullable").isTrue()
		if m.Nullable && !takesNull {
			return false
		}
		return namesType(rule, m.Type) || m.Type == "integer" && namesType(rule, "number")
	case "format":
		return rule.text == m.Format
	case "const", "enum":
		return value != "" && slices.Contains(listedStrings(schema), value)
	case "pattern":
		matches, _ := regexp.MatchString(rule.text, value)
		return value != "" && matches
	case "minLength":
		return rule.text == "0" || rule.text == "1"
	}
	return isAnnotation(keyword) || keywords[keyword] == identifier
}

func namesType(types *node, name string) bool {
	return types.text == name || slices.ContainsFunc(types.members, func(m member) bool { return m.value.text == name })
}

// isEnvelope reports whether a type's documented body is an envelope. It may lack the data, as a ping does.
func (c comparison) isEnvelope(e *entry, v *Envelope) bool {
	_, ok := c.conflicts(e, v)
	return ok && v.Data != "" && len(c.envelopeConflicts(e, v)) == 0
}

// envelopeConflicts is conflicts for a body that could be bare data instead. It must describe the
// type's name, because any open object would accept an envelope.
func (c comparison) envelopeConflicts(e *entry, v *Envelope) []string {
	fields, _ := c.conflicts(e, v)
	for _, m := range v.Members {
		unnamed := m.HasTypeName && !c.carriesName(e, m.Name)
		scalar := m.Name == v.Data && c.inspect().wantsScalar(c.inspect().child(e.body, m.Name))
		if unnamed || scalar {
			fields = appendNew(fields, m.Name)
		}
	}
	return fields
}

// carriesName reports whether a body has a field, and no example gives it another meaning than a type's name.
func (c comparison) carriesName(e *entry, field string) bool {
	if c.inspect().child(e.body, field) == nil {
		return false
	}
	examples := exampleReader{c.reader}
	return !slices.ContainsFunc(examples.list(e), func(example member) bool {
		value := examples.body(e, example.value).get(field)
		return value != nil && c.sources[c.options.Prefix+value.text] == ""
	})
}
