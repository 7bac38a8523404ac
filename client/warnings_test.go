package client_test

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/surehook/surehook/client"
)

func TestWarningsOfACallWithoutAResultAreReported(t *testing.T) {
	want := []string{"first, with a comma", "second"}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header()["Surehook-Warning"] = want
		w.WriteHeader(http.StatusNoContent)
	}))
	defer server.Close()
	c, err := client.New(server.URL, "key")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	ctx := client.WithWarnings(t.Context(), func(warning string) { got = append(got, warning) })
	if err := c.DeleteEventType(ctx, "a"); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}
