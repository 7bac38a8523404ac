package svix

import (
	"strings"

	"github.com/tidwall/gjson"
)

const (
	maxTags = 100

	// MaxTagBytes is the length limit of a message's tag.
	MaxTagBytes = 512
)

// MessageTags are the tags of a message that can be stored and searched for. Self-hosted
// Svix ignores the field, so no value of it may cost the publisher a message.
type MessageTags []string

// UnmarshalJSON keeps the first maxTags usable tags, and ignores everything else.
func (t *MessageTags) UnmarshalJSON(data []byte) error {
	*t = nil
	for _, tag := range gjson.ParseBytes(data).ForEach {
		if len(*t) == maxTags {
			break
		}
		if usableTag(tag.Str) {
			*t = append(*t, tag.Str)
		}
	}
	return nil
}

// usableTag excludes the sequence that starts a stored tag, which would make searches match wrongly.
func usableTag(tag string) bool {
	return tag != "" && len(tag) <= MaxTagBytes && !strings.Contains(tag, `"#`)
}
