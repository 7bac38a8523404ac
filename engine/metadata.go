package engine

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/surehook/surehook"
)

// Limits of a tenant's or an endpoint's metadata.
const (
	MaxMetadataEntries = 256
	MaxMetadataBytes   = 4096 // of all keys and values together
)

func checkMetadata(metadata map[string]string) error {
	if len(metadata) > MaxMetadataEntries {
		return surehook.Invalid("metadata", fmt.Sprintf("must have at most %d entries", MaxMetadataEntries))
	}
	size := 0
	for key, value := range metadata {
		switch size += len(key) + len(value); {
		case size > MaxMetadataBytes:
			return surehook.Invalid("metadata", fmt.Sprintf("keys and values must total at most %d bytes", MaxMetadataBytes))
		case key == "":
			return surehook.Invalid("metadata", "must not have an empty key")
		case !utf8.ValidString(key) || !utf8.ValidString(value) || strings.ContainsRune(key+value, 0):
			return surehook.Invalid("metadata", "must be valid UTF-8 without U+0000")
		}
	}
	return nil
}
