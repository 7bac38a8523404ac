package forward

import (
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/profile"
)

func TestForwardedHeadersKeepTheirSpelling(t *testing.T) {
	s, err := newSender(Options{Secret: Secret("key")}, &surehook.Endpoint{Profile: profile.Standard.Name}, "1.2.3")
	if err != nil {
		t.Fatal(err)
	}
	const name = "X-GitHub-Event"
	built, _ := s.build(client.Pulled{ID: "e", Headers: map[string]string{name: "push"}}, time.Now())
	header := map[string][]string(built)
	if !slices.Equal(header[name], []string{"push"}) {
		t.Errorf("headers: %v", header)
	}
}
