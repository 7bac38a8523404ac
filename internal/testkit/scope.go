package testkit

import (
	"regexp"
	"strings"
)

var namesScope = regexp.MustCompile(`"(tenant_id|partner_id|session_id|platform)":\s*("[^"]|true|false)`)

// Scoped makes the JSON of a new endpoint or API key a platform one, unless it names its scope.
func Scoped(body string) string {
	if namesScope.MatchString(body) || body == "{}" {
		return body
	}
	return strings.Replace(body, "{", `{"platform":true,`, 1)
}
