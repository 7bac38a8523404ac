package kit

import (
	"maps"
	"slices"
	"strings"
)

// MetadataHelp is the help text of --metadata.
const MetadataHelp = "metadata entry as KEY=VALUE; may be repeated, and replaces all existing entries"

// MetadataOf parses the values of --metadata.
func MetadataOf(entries []string) (map[string]string, error) {
	metadata := make(map[string]string, len(entries))
	for _, entry := range entries {
		key, value, ok := strings.Cut(entry, "=")
		if !ok {
			return nil, Usage("--metadata must be KEY=VALUE")
		}
		if _, repeated := metadata[key]; repeated {
			return nil, Usage("--metadata repeats the key %q", key)
		}
		metadata[key] = value
	}
	return metadata, nil
}

// DescribeMetadata formats metadata as sorted KEY=VALUE lines.
func DescribeMetadata(metadata map[string]string) string {
	var lines []string
	for _, key := range slices.Sorted(maps.Keys(metadata)) {
		lines = append(lines, OneLine(key+"="+metadata[key]))
	}
	return strings.Join(lines, "\n")
}
