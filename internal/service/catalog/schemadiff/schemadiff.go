// Package schemadiff compares two versions of an event type's JSON Schema.
//
// It answers two independent questions: whether data that fits the new schema can break a
// receiver that was written for the old one, and whether the new schema can refuse data
// that the old one accepted. Both are undecidable in reasonable time for some schemas, so
// the work is limited, and an unknown answer is never reported as safe.
package schemadiff

import (
	"bytes"
)

// Kind is the way in which a change breaks a receiver.
type Kind string

// The kinds of breaking changes. New fields, new values of an enum and changed bounds are not breaking.
const (
	Removed      Kind = "removed"
	MadeOptional Kind = "made_optional"
	TypeChanged  Kind = "type_changed"  // includes integer to number, newly nullable, and a new variant of a union
	ValueChanged Kind = "value_changed" // a const or enum keeps none of its values other than null
)

// Change is one breaking change.
type Change struct {
	// Path starts with "data", as in data.items[].price. data.labels.* stands for the values
	// of a map, data.point[0] for an item of a tuple, and data["a.b"] for an unusual name.
	Path string
	Kind Kind
	// Detail completes a sentence that starts with the path, such as "was string, is now string or null".
	Detail string
}

// Result is the outcome of Compare. Its lists are sorted by path, and have up to 100 entries each.
type Result struct {
	Breaking []Change
	// Tightened is false only if the new schema accepts all data that the old one accepted.
	Tightened bool
	// TooComplex lists the paths that differ, but could not be compared.
	TooComplex []string
	// Truncated is true if a list would have had more entries.
	Truncated bool
}

const (
	rootPath = "data"

	// A step is roughly one visit of a subschema. Each phase of a comparison gets these.
	baseSteps    = 200_000
	stepsPerByte = 2
)

// budget is the number of steps that remain.
type budget int

// spend reports whether the steps were available.
func (b *budget) spend(steps int) bool {
	*b -= budget(steps)
	return *b >= 0
}

// Compare reports how the schema after differs from the schema before. An empty argument
// means that there is no schema. Time and memory are linear in the size of the arguments.
func Compare(before, after []byte) Result {
	if bytes.Equal(before, after) {
		return Result{}
	}
	unknown := Result{Tightened: true, TooComplex: []string{rootPath}}
	steps := budget(baseSteps + stepsPerByte*(len(before)+len(after)))
	oldRoot, ok := parse(before)
	if !ok {
		return unknown
	}
	newRoot, ok := parse(after)
	if !ok {
		return unknown
	}
	if !fingerprint(steps, oldRoot, newRoot) {
		return unknown
	}
	was, now := termOf(oldRoot), termOf(newRoot)
	if was.key() == now.key() {
		return Result{}
	}
	if isAbsent(after) {
		return Result{Breaking: []Change{{Path: rootPath, Kind: Removed, Detail: "no longer has a schema"}}}
	}
	result := breakingChanges(steps, was, now)
	result.Tightened = !newInclusion(steps).holds(was, now)
	return result
}

func isAbsent(schema []byte) bool {
	schema = bytes.TrimSpace(schema)
	return len(schema) == 0 || string(schema) == "null"
}
