package rawjson

import (
	"bytes"
	"encoding/json"
)

// Valid is json.Valid with a nesting limit of maxDepth, which must be at most 10,000.
func Valid(data []byte, maxDepth int) bool {
	if !json.Valid(data) {
		return false
	}
	// Counting is much faster than a scan, and rules out nearly all data.
	return len(data) <= 2*maxDepth || bytes.Count(data, []byte("["))+bytes.Count(data, []byte("{")) <= maxDepth ||
		!ExceedsDepth(data, maxDepth)
}

// ValidAtAnyDepth is json.Valid without its nesting limit. It validates the container at
// every multiple of foldDepth separately, and replaces it with an empty one.
func ValidAtAnyDepth(data []byte) bool {
	if json.Valid(data) {
		return true
	}
	var part []byte
	var outer [][]byte // the parts around the current one
	copied := 0
	for i, depth := range brackets(data) {
		switch {
		case depth <= 0:
			return false
		case depth%foldDepth != 0:
		case data[i] == '[' || data[i] == '{':
			outer = append(outer, append(part, data[copied:i]...))
			part, copied = nil, i
		case json.Valid(append(part, data[copied:i+1]...)):
			last := len(outer) - 1
			outer, part = outer[:last], outer[last]
			part, copied = append(part, "[]"...), i+1
		default:
			return false
		}
	}
	return len(outer) == 0 && json.Valid(append(part, data[copied:]...))
}
