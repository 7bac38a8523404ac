package parse

import (
	"slices"
	"strings"
	"unicode"
)

// synonyms maps a word or a whole name that users often choose to Surehook's own, best first.
var synonyms = map[string][]string{
	"add":       {"create", "put"},
	"new":       {"create", "put"},
	"create":    {"put", "publish", "watch"},
	"edit":      {"update", "put"},
	"set":       {"update", "put"},
	"update":    {"put"},
	"put":       {"update"},
	"ls":        {"list"},
	"show":      {"get", "status"},
	"describe":  {"get", "status"},
	"rm":        {"delete", "revoke", "discard"},
	"remove":    {"delete", "rm", "revoke", "discard"},
	"delete":    {"rm", "revoke", "discard", "erase"},
	"send":      {"publish", "test"},
	"retry":     {"replay", "reprocess"},
	"resend":    {"replay"},
	"start":     {"serve"},
	"run":       {"serve"},
	"payload":   {"data"},
	"body":      {"data"},
	"endpoint":  {"webhook"},
	"endpoints": {"webhooks"},
	"webhook":   {"endpoint"},
	"webhooks":  {"endpoints"},
	"health":    {"status"},

	"failed-deliveries": {"dead-letters"},
}

// longestSuggested bounds the work for a name that comes from a request.
const longestSuggested = 64

// Suggest returns the known name that a user most likely meant by an unknown one, or "". It
// recognizes another letter case or separator, a synonym, a plural, one missing or extra word,
// a typing error and an abbreviation, in that order.
func Suggest(name string, known []string) string {
	if len(name) > longestSuggested {
		return ""
	}
	words := splitWords(name)
	if len(words) == 0 {
		return ""
	}
	spellings := slices.Concat([][]string{words}, withSynonyms(words))
	for _, matches := range []func(typed, known []string) bool{sameLetters, otherNumber, oneWordApart, mistyped, abbreviated} {
		for _, spelling := range spellings {
			for _, candidate := range known {
				if matches(spelling, splitWords(candidate)) {
					return candidate
				}
			}
		}
		spellings = spellings[:1] // a synonym must match exactly
	}
	return ""
}

// DidYouMean returns the end of an error message that offers a name, or "" if name is empty.
func DidYouMean(name string) string {
	if name == "" {
		return ""
	}
	return "; did you mean " + name + "?"
}

func splitWords(name string) []string {
	return strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return r == '-' || r == '_' || unicode.IsSpace(r) })
}

// withSynonyms returns each spelling in which the whole name or one word is replaced by a synonym.
func withSynonyms(words []string) [][]string {
	var spellings [][]string
	if len(words) > 1 {
		for _, synonym := range synonyms[strings.Join(words, "-")] {
			spellings = append(spellings, splitWords(synonym))
		}
	}
	for i, word := range words {
		for _, synonym := range synonyms[word] {
			spelling := slices.Clone(words)
			spelling[i] = synonym
			spellings = append(spellings, spelling)
		}
	}
	return spellings
}

func sameLetters(typed, known []string) bool {
	return strings.Join(typed, "") == strings.Join(known, "")
}

// otherNumber reports whether one name is the plural of the other.
func otherNumber(typed, known []string) bool {
	return strings.TrimSuffix(strings.Join(typed, ""), "s") == strings.TrimSuffix(strings.Join(known, ""), "s")
}

// oneWordApart reports whether one name is the other with a word before or after it.
func oneWordApart(typed, known []string) bool {
	shorter, longer := typed, known
	if len(shorter) > len(longer) {
		shorter, longer = longer, shorter
	}
	if len(longer) != len(shorter)+1 {
		return false
	}
	return slices.Equal(shorter, longer[1:]) || slices.Equal(shorter, longer[:len(shorter)])
}

// mistyped allows two edits in a long name. Two edits turn most short names into others, such as
// url into uid, so a short name may have only one edit, or two swapped letters.
func mistyped(typed, known []string) bool {
	const longName = 7
	a := strings.Join(typed, "")
	b := strings.Join(known, "")
	edits := editDistance(a, b)
	if edits != 2 {
		return edits < 2
	}
	if len(a) >= longName {
		return true
	}
	return slices.Equal(slices.Sorted(slices.Values([]byte(a))), slices.Sorted(slices.Values([]byte(b))))
}

func abbreviated(typed, known []string) bool {
	const shortest = 3
	start := strings.Join(typed, "")
	return len(start) >= shortest && strings.HasPrefix(strings.Join(known, ""), start)
}
