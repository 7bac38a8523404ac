package source

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
)

func TestSelectedHeadersAreSpelledAsConfigured(t *testing.T) {
	got := HeaderPatterns{"X-GitHub-*", "x-github-event", "ETag"}.Select(map[string]string{
		"x-github-event": "push", "x-github-token": "t", "x-github-bad": "\xff", "etag": "1", "etags": "2", "other": "3"})
	if want := map[string]string{"X-GitHub-Event": "push", "ETag": "1"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSelectedHeadersNeverMakeAnEventInvalid(t *testing.T) {
	random := rand.New(rand.NewPCG(47, 3))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	for range 500 {
		headers := map[string]string{}
		for range random.IntN(120) {
			name := fmt.Sprint(pick("x-", "x_", "w"), pick("a", "signature", "forwarded-for", "ebhook-id", "é", strings.Repeat("n", 99)), random.IntN(30))
			headers[name] = pick("", "v", " v", "ü", "\xff", "a\r\nb", strings.Repeat("v", random.IntN(3000)))
		}
		ev := surehook.Event{ID: "e", Type: "a.b", Data: []byte("1"), Headers: HeaderPatterns{"x*", "W*", "X-A1"}.Select(headers)}
		if err := accept.Event(&ev, accept.Usual, time.Now(), nil); err != nil {
			t.Fatalf("%q: %v", ev.Headers, err)
		}
	}
}
