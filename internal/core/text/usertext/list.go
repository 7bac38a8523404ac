package usertext

import (
	"fmt"
	"strings"
)

// FirstFew lists names for a message, as in "a, b and 3 more". It does not escape them.
func FirstFew(names []string, shown int) string {
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}
