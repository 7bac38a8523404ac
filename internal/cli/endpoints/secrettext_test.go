package endpoints_test

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/cli"
	"github.com/surehook/surehook/internal/testkit/clitest"
)

type secretRequest struct {
	Secret    string
	Secondary struct{ Secret string } `json:"secondary_signature"`
}

// sentBy runs a command, and returns what it posts.
func sentBy(t *testing.T, stdin, command string) secretRequest {
	t.Helper()
	posted := make(chan secretRequest, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body secretRequest
		if json.NewDecoder(r.Body).Decode(&body) == nil {
			posted <- body
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"id":"whk_1","profile":"purple-wolf"}`) // the command fails without it
	}))
	defer server.Close()
	var out bytes.Buffer
	cli.Main(t.Context(), cli.Env{Args: strings.Fields(command), Environ: []string{"SUREHOOK_URL=" + server.URL, "SUREHOOK_KEY=" + clitest.AdminKey},
		Stdin: strings.NewReader(stdin), Stdout: &out, Stderr: &out})
	if len(posted) == 0 {
		t.Fatalf("%s with %q: %s", command, stdin, &out)
	}
	return <-posted
}

func TestATextSecretReachesTheServerUnchanged(t *testing.T) {
	for file, want := range map[string]string{
		" a, b \n":               " a, b ",
		"\ufeffa\t\r\n":          "a\t",
		"a\u00a0":                "a\u00a0",
		" whsec_AAAA \r\n  \r\n": "whsec_AAAA",
	} {
		for _, command := range []string{
			"endpoints create https://example.com --secret-file -",
			"endpoints create https://example.com --secondary-signature github --secondary-secret-file -",
			"endpoints rotate-secret whk_1 --secret-file -",
		} {
			sent := sentBy(t, file, command)
			if got := sent.Secret + sent.Secondary.Secret; got != want {
				t.Errorf("%s sends %q, want %q", command, got, want)
			}
		}
	}
}
