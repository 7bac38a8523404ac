package accept

import (
	"regexp"
	"testing"
)

func TestPatterns(t *testing.T) {
	for pattern, want := range map[string]bool{"a.b": true, "a.*": true, "orders/*": true, "repo:*": true, "a/b.*": true,
		"": false, "*": false, "a*": false, ".*": false, "/*": false, "a..*": false, "a/*/b": false} {
		if ValidTypePattern(pattern) != want {
			t.Errorf("%q: want %v", pattern, want)
		}
	}
}

// The expression is the one in the SQL function enqueue.
func FuzzValidMatchesTheSQLRule(f *testing.F) {
	rule := regexp.MustCompile(`^[A-Za-z0-9_/:-]+(\.[A-Za-z0-9_/:-]+)*$`)
	for _, s := range []string{"orders/create", "https://example.com/a", "a..b", "a.", "/", "é"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if want := rule.MatchString(s) && len(s) <= MaxTypeLength && s != "/"; ValidType(s) != want {
			t.Errorf("%q: want %v", s, want)
		}
	})
}
