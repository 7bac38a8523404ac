package kit

import (
	"regexp"

	"github.com/surehook/surehook/internal/server/console/kit/shell"
)

// plainWord matches text that no shell interprets, in any alphabet.
var plainWord = regexp.MustCompile(`^[\pL\pN_.:/@-]+$`)

// ShellArg returns text as one argument of a command in a hint, quoted for a POSIX shell if it
// needs that. Use it for every value that the server did not generate.
func ShellArg(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return shell.Word(text)
}
