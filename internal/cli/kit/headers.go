package kit

import (
	"maps"
	"slices"
	"strings"
)

// HeaderList returns an event's forwarded headers on one line, ordered by name.
func HeaderList(headers map[string]string) string {
	var fields []string
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		fields = append(fields, name+": "+headers[name])
	}
	return Printable(strings.Join(fields, "; "))
}

// ParseHeaders reads the values of --header.
func ParseHeaders(flags []string) (map[string]string, error) {
	if len(flags) == 0 {
		return nil, nil
	}
	out := make(map[string]string, len(flags))
	for _, s := range flags {
		name, value, ok := strings.Cut(s, ":")
		if !ok {
			return nil, Usage("--header must be 'Name: value'")
		}
		out[strings.TrimSpace(name)] = strings.TrimSpace(value)
	}
	return out, nil
}
