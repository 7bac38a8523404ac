package credential

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/surehook/surehook"
)

// CheckText is CheckPrintable with a limit in bytes.
func CheckText(path, value string, limit int) error {
	if len(value) > limit {
		return surehook.Invalid(path, fmt.Sprintf("must be at most %d bytes", limit))
	}
	return CheckPrintable(path, value)
}

// CheckPrintable validates a credential or one of its settings. path names it in the error.
func CheckPrintable(path, value string) error {
	if !utf8.ValidString(value) || strings.ContainsFunc(value, unicode.IsControl) {
		return surehook.Invalid(path, "must be UTF-8 text without line breaks or other control characters")
	}
	return nil
}
