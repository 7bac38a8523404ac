package api

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
)

func TestOnlyLargeBodiesUseTheBudget(t *testing.T) {
	const limit, budget = 2 * bigBody, 8 * bigBody
	for _, size := range []int{1, bigBody - 1, bigBody, bigBody + 1, limit, limit + 1} {
		text := strings.Repeat("abcdefg", size)[:size]
		for name, source := range map[string]io.Reader{"sized": strings.NewReader(text), "chunked": io.MultiReader(strings.NewReader(text))} {
			b := newBodyReader(limit, budget)
			body, done, err := b.read(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", source), &access.Principal{Key: &storage.APIKey{ID: "k"}}, false)
			switch {
			case size > limit:
				if surehook.CodeOf(err) != surehook.TooLarge {
					t.Errorf("%s, %d bytes: %v", name, size, err)
				}
			case err != nil || string(body) != text:
				t.Fatalf("%s, %d bytes: read %d, %v", name, size, len(body), err)
			case size >= bigBody:
				if b.budget.memory.TryAcquire(budget) {
					t.Fatalf("%s, %d bytes: no budget is used", name, size)
				}
				done()
			}
			if !b.budget.memory.TryAcquire(budget) {
				t.Errorf("%s, %d bytes: budget is still used", name, size)
			}
		}
	}
}
