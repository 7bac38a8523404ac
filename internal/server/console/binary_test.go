package console_test

import (
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/nodetest"
)

// tabOn signs in to the console of a running binary.
func tabOn(t *testing.T, node *nodetest.Node) *tab {
	t.Helper()
	b := (&site{t: t, srv: &httptest.Server{URL: "http://" + node.Addr}}).tab(t)
	b.signIn(nodetest.AdminKey)
	return b
}

// text returns an element's text, once the element exists.
func (b *tab) text(selector string) string {
	b.t.Helper()
	b.wait(fmt.Sprintf(`document.querySelector(%q)`, selector))
	return ask[string](b, fmt.Sprintf(`document.querySelector(%q).textContent`, selector))
}

// terminal returns a shell that has only surehook and the system's programs, and whose user types a key.
func terminal(t *testing.T, key, script string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), testkit.Program(t, "bash"), "-c", script)
	cmd.Env = []string{"PATH=" + filepath.Dir(testkit.Binary(t)) + string(os.PathListSeparator) + os.Getenv("PATH")}
	cmd.Dir = t.TempDir()
	cmd.Stdin = strings.NewReader(key + "\n")
	return cmd
}

// paste runs commands in a new terminal, and returns their output and the last exit code.
func paste(t *testing.T, key string, commands ...string) (string, int) {
	t.Helper()
	out, err := terminal(t, key, strings.Join(commands, "\n")).CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return string(out), exit.ExitCode()
	}
	if err != nil {
		t.Fatal(err)
	}
	return string(out), 0
}
