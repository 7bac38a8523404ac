package sentinel

import (
	"strings"
	"testing"

	"github.com/surehook/surehook"
)

func TestTypeWarningsDependOnTheProvider(t *testing.T) {
	for _, c := range []struct{ provider, pattern, want string }{
		{DefaultProvider, "github.pull_request.opened", ""},
		{DefaultProvider, "github.issue_comment.*", ""},
		{LocalGH, "github.pull_request.closed", ""},
		{LocalGH, "github.pull_request.conflicted", ""},
		{DefaultProvider, "github.pull_request.conflicted", "The provider webhook cannot produce events of type github.pull_request.conflicted. Use the provider local-gh for them."},
		{LocalGH, "*", ""},
		{LocalGH, "github.pull_request.opened", "The provider local-gh cannot produce events of type github.pull_request.opened. Use the provider webhook for them."},
		{LocalGH, "github.issue_comment.*", "Of the types github.issue_comment.*, the provider local-gh produces only github.issue_comment.created. Use the provider webhook for the others."},
	} {
		match := []surehook.Clause{{Subject: "github:o/r", Types: []string{c.pattern}}}
		if got := strings.Join(typeWarnings(c.provider, match), "\n"); got != c.want {
			t.Errorf("%s with %s: got %q, want %q", c.provider, c.pattern, got, c.want)
		}
	}
}
