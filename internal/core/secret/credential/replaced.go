package credential

import (
	"encoding/json"
	"strings"
)

// ReplacedField is the member of an audit entry's details that lists the fingerprints of the
// signing secrets that the change took away. The API leaves it out.
const ReplacedField = "replaced_secrets"

// splitDetails returns the members of an audit entry's details, which may be empty.
func splitDetails(details string) map[string]json.RawMessage {
	members := map[string]json.RawMessage{}
	_ = json.Unmarshal([]byte(details), &members) // only some actions have details
	return members
}

func joinDetails(members map[string]json.RawMessage) string {
	text, _ := json.Marshal(members) // the members are valid JSON
	return string(text)
}

// WithReplaced returns an audit entry's details with a list of fingerprints.
func WithReplaced(details string, fingerprints []string) string {
	members := splitDetails(details)
	members[ReplacedField], _ = json.Marshal(append([]string{}, fingerprints...)) // strings always encode
	return joinDetails(members)
}

// Replaced returns the fingerprints in an audit entry's details, and whether it has such a list.
func Replaced(details string) (fingerprints []string, recorded bool) {
	if !strings.Contains(details, ReplacedField) {
		return nil, false
	}
	err := json.Unmarshal(splitDetails(details)[ReplacedField], &fingerprints)
	return fingerprints, err == nil
}

// WithoutReplaced returns an audit entry's details as the API shows them, or nil if they are empty or damaged.
func WithoutReplaced(details string) json.RawMessage {
	if _, recorded := Replaced(details); recorded {
		members := splitDetails(details)
		delete(members, ReplacedField)
		if len(members) == 0 {
			return nil
		}
		details = joinDetails(members)
	}
	if !json.Valid([]byte(details)) {
		return nil
	}
	return json.RawMessage(details)
}
