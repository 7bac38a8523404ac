package cli

import (
	"maps"
	"slices"
	"strings"
)

const metadataHelp = "metadata entry as KEY=VALUE; may be repeated, and replaces all existing entries"

func metadataOf(entries []string) (map[string]string, error) {
	metadata := make(map[string]string, len(entries))
	for _, entry := range entries {
		key, value, ok := strings.Cut(entry, "=")
		if !ok {
			return nil, usage("--metadata must be KEY=VALUE")
		}
		if _, repeated := metadata[key]; repeated {
			return nil, usage("--metadata repeats the key %q", key)
		}
		metadata[key] = value
	}
	return metadata, nil
}

func describeMetadata(metadata map[string]string) string {
	var lines []string
	for _, key := range slices.Sorted(maps.Keys(metadata)) {
		lines = append(lines, oneLine(key+"="+metadata[key]))
	}
	return strings.Join(lines, "\n")
}
