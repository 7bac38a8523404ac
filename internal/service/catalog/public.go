package catalog

import (
	"encoding/json"
	"reflect"
	"sync"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/schema/apidoc"
)

// lazyRedaction is a type without its private fields, computed for its first reader.
type lazyRedaction struct {
	source   *surehook.EventType
	redacted func() *surehook.EventType
}

// indexRedactions keeps the earlier results for the types that have not changed.
func indexRedactions(types []*surehook.EventType, earlier map[string]lazyRedaction) map[string]lazyRedaction {
	redactions := make(map[string]lazyRedaction, len(types))
	for _, t := range types {
		r := earlier[t.Name]
		if !reflect.DeepEqual(r.source, t) {
			r = lazyRedaction{source: t, redacted: sync.OnceValue(func() *surehook.EventType { return redact(t) })}
		}
		redactions[t.Name] = r
	}
	return redactions
}

// Redacted returns a type as anyone but the platform may see it: without the fields that its
// schemas mark x-internal or writeOnly. A type whose whole schema is marked appears as archived.
// The result is shared, and must not be changed.
func (s *Snapshot) Redacted(t *surehook.EventType) *surehook.EventType {
	if r := s.redactions[t.Name]; reflect.DeepEqual(r.source, t) {
		return r.redacted()
	}
	return redact(t) // it is newer than the snapshot
}

func (s *Snapshot) publicTypes() (public []*surehook.EventType) {
	for _, t := range s.Types {
		if !isPublic(t) {
			continue
		}
		if t = s.Redacted(t); isPublic(t) {
			public = append(public, t)
		}
	}
	return public
}

func redact(t *surehook.EventType) *surehook.EventType {
	r := apidoc.Redact(t.Schema)
	out := *t
	out.Schema = r.Schema
	out.Validate = t.Validate && len(r.Schema) > 0
	out.Example = r.Example(t.Example)
	out.Attributes = new(AttributesOf(t))
	out.Attributes.Archived = out.Attributes.Archived || r.Private
	out.Attributes.Examples = r.Examples(out.Attributes.Examples)
	if versions := out.Attributes.Schemas; len(versions) > 0 {
		out.Attributes.Schemas = map[string]json.RawMessage{}
		for version, schema := range versions {
			if shown := apidoc.Redact(schema).Schema; shown != nil {
				out.Attributes.Schemas[version] = shown
			}
		}
	}
	return &out
}
