package typepage

import (
	"strings"

	"github.com/surehook/surehook/internal/core/event/accept"
)

// FewTypes is the largest number of event types that are easy to read as one group.
const FewTypes = 20

// PrefixPatterns groups names by their first segment, and returns the pattern of each
// name's group, such as order.*. A name that shares no prefix has none. A prefix that most
// of a long list shares, such as a company's name, says nothing, so those names are grouped
// by their next segment.
func PrefixPatterns(names []string) map[string]string {
	patterns := map[string]string{}
	addPatterns(patterns, names, "", max(FewTypes, len(names)/2))
	return patterns
}

// addPatterns groups names that all start with prefix, and reports whether any share a segment after it.
func addPatterns(patterns map[string]string, names []string, prefix string, largest int) bool {
	byPrefix := map[string][]string{}
	for _, name := range names {
		if end := strings.IndexFunc(name[len(prefix):], accept.TypeSeparator); end >= 0 {
			longer := name[:len(prefix)+end+1]
			byPrefix[longer] = append(byPrefix[longer], name)
		}
	}
	grouped := false
	for longer, members := range byPrefix {
		if len(members) == 1 || !accept.ValidTypePattern(longer+"*") {
			continue
		}
		grouped = true
		if len(members) > largest && addPatterns(patterns, members, longer, largest) {
			continue
		}
		for _, name := range members {
			patterns[name] = longer + "*"
		}
	}
	return grouped
}

// sharedWords groups a long list of names such as pull-request-opened, which have no
// segments, by their first word. It returns the words that each name's group starts with.
func sharedWords(names []string) map[string]string {
	if len(names) <= FewTypes {
		return nil
	}
	const separators = "-_"
	byWord := map[string][]string{}
	for _, name := range names {
		if end := strings.IndexAny(name, separators); end > 0 {
			byWord[name[:end+1]] = append(byWord[name[:end+1]], name)
		}
	}
	groups := map[string]string{}
	for _, members := range byWord {
		if len(members) == 1 {
			continue
		}
		common := members[0]
		for _, name := range members {
			for !strings.HasPrefix(name, common) {
				common = common[:len(common)-1]
			}
		}
		for _, name := range members {
			groups[name] = common[:strings.LastIndexAny(common, separators)]
		}
	}
	return groups
}
