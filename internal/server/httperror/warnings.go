package httperror

import (
	"fmt"
	"strings"
)

// WarningHeader carries the warnings of a response whose body has no place for them.
const WarningHeader = "Surehook-Warning"

// All headers of a response must fit into 4 KiB, the default of common proxies.
const (
	maxHeaderWarnings = 5
	maxWarningBytes   = 400
)

// WarningValues returns the values of WarningHeader: the first warnings, shortened and in printable ASCII.
func WarningValues(warnings []string) []string {
	var values []string
	for _, warning := range warnings[:min(len(warnings), maxHeaderWarnings)] {
		value := strings.Map(printableASCII, warning)
		if len(value) > maxWarningBytes {
			value = value[:maxWarningBytes] + "..."
		}
		values = append(values, value)
	}
	if more := len(warnings) - len(values); more > 0 {
		values = append(values, fmt.Sprintf("The server log has %d more.", more))
	}
	return values
}

func printableASCII(r rune) rune {
	if r < ' ' || r > '~' {
		return '?'
	}
	return r
}
