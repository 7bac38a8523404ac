package testkit

import (
	"regexp"
	"strings"
)

// randomValue matches the ULID in an ID, or one of the console's form tokens.
var randomValue = regexp.MustCompile(`name="(?:form|once)" value="[\w-]{24,}"|[0-9A-Z]{26}`)

// Find returns the first occurrence of text in a page, response or log, with its surroundings.
// Use it to check that a text is absent. IDs and form tokens sometimes spell a short word
// such as "AWS", so only longer texts are searched for in them.
func Find(output, text string) (excerpt string, found bool) {
	const longestByChance, margin = 6, 200
	if len(text) <= longestByChance {
		output = randomValue.ReplaceAllString(output, "…")
	}
	at := strings.Index(output, text)
	if at < 0 {
		return "", false
	}
	return output[max(at-margin, 0):min(at+len(text)+margin, len(output))], true
}
