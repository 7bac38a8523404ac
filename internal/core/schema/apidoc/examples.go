package apidoc

import (
	"cmp"
	"encoding/json"
	"strconv"
	"strings"
)

// exampleReader turns the examples of a body into examples of event data.
type exampleReader struct{ *reader }

func (r exampleReader) set(e *entry) {
	examples := e.examples
	if e.stored {
		e.Example = r.data(e, e.mainExample, e.mainExample)
	} else {
		examples = r.list(e)
	}
	bodies := r.bodies(e, examples)
	unnumbered := 0
	if e.mainExample != nil && !e.stored {
		unnumbered = 1
	}
	used := names{}
	for i, m := range examples {
		if len(e.Examples) == maxExamples || i > 2*maxExamples {
			r.warnf(e.at, "only the first %d examples are kept", maxExamples+1)
			break
		}
		switch value := r.data(e, m.value, bodies[i]); {
		case value == nil:
		case e.Example == nil && !e.stored:
			e.Example = value
		default:
			if e.Examples == nil {
				e.Examples = map[string]json.RawMessage{}
			}
			name := r.limit(e, "name of an example", cmp.Or(m.key, "example-"+strconv.Itoa(i+1-unnumbered)), maxLabel)
			e.Examples[used.unique(name)] = value
		}
	}
}

// list returns the main example and the others, or else those of the body's schema.
func (r exampleReader) list(e *entry) []member {
	examples := e.examples
	if e.mainExample != nil {
		examples = append([]member{{value: e.mainExample}}, examples...)
	}
	if len(examples) == 0 {
		examples = r.ofSchema(e.body)
	}
	return examples[:min(len(examples), maxAlternatives)]
}

// bodies returns the body of each example, or nil for one that is left out.
func (r exampleReader) bodies(e *entry, examples []member) []*node {
	bodies := make([]*node, len(examples))
	for i, m := range examples {
		bodies[i] = m.value
		if e.stored || m.value == nil {
			continue
		}
		bodies[i] = r.body(e, m.value)
		if bodies[i] == nil && !m.value.isContainer() && m.value.kind != kindNull {
			r.warnf(m.value, "the example is %s, but the body is not, so it is left out", m.value.kind)
		}
	}
	if !e.stored {
		r.keepOwn(e, bodies)
	}
	return bodies
}

// keepOwn handles types that share a schema and its examples. It leaves out the examples
// that name another type. If none would remain, it puts this type's name into the first one,
// unless the name selects an alternative of the schema.
func (r exampleReader) keepOwn(e *entry, bodies []*node) {
	path, name := r.nameInBody(e)
	if path == nil {
		return
	}
	var other *node
	for i, body := range bodies {
		stated := body.get(path...).str()
		if stated != name && r.sources[r.fullName(stated, false)] != "" {
			other = first(other, body)
			bodies[i] = nil
		}
	}
	if other == nil || first(bodies...) != nil {
		return
	}
	if in := r.inspect(); len(in.branches(e.body)) == len(in.conjuncts(e.body)) {
		bodies[0] = other.with(path, text(name))
	}
}

func (r exampleReader) ofSchema(body *node) []member {
	if list := r.inspect().annotation(body, "examples"); list.is(kindArray) {
		return list.members
	}
	if example := r.inspect().annotation(body, "example"); example != nil {
		return []member{{value: example}}
	}
	return nil
}

// data returns the event's data in an example of the body, or nil if it has none.
func (r exampleReader) data(e *entry, source, body *node) json.RawMessage {
	if body == nil || r.spent > maxResultBytes {
		return nil
	}
	data := body.get(splitPointer(e.DataPath)...)
	if data == nil {
		r.warnf(first(source, e.at), "the example has nothing at %s, so it is left out", quote(e.DataPath))
	}
	value := data.json()
	r.spent += len(value)
	return value
}

// body accepts two habits that the specifications do not allow: JSON in a string, and
// a reference to a file. It returns nil for a missing file, and for another scalar in place of an object.
func (r exampleReader) body(e *entry, source *node) *node {
	if source == nil {
		return nil
	}
	if ref := source.get("$ref"); source.len() == 1 && ref.is(kindString) && !strings.HasPrefix(ref.text, "#") {
		target, err := r.resolve(ref)
		if err != nil && r.inspect().child(e.body, "$ref") != nil { // it is data
			return source
		}
		if err != nil {
			r.warn(err.Error() + "; the example is left out")
		}
		return target
	}
	if source.isContainer() || !r.inspect().wantsContainer(e.body) {
		return source
	}
	r.spent += len(source.text)
	if parsed, _ := new(parser).parse(".json", []byte(source.text)); parsed.isContainer() {
		return parsed
	}
	return nil
}
