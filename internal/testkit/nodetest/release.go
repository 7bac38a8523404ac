package nodetest

import (
	"os/exec"
	"path/filepath"

	"github.com/surehook/surehook/internal/testkit"
)

// UseRelease makes the node run the binary of an earlier commit. It is built
// once, without -trimpath, so that it shares its compiled dependencies with the tests.
func (n *Node) UseRelease(commit string) {
	t := n.t
	t.Helper()
	testkit.Program(t, "git")
	const script = `git archive -o "$1/source.tar" "$0"; cd "$1"; tar -xf source.tar; go build -buildvcs=false -ldflags=-w -o "$2/surehook" ./cmd/surehook`
	dir := testkit.Cached(t, "release-"+commit, nil, func(dir string) {
		build := exec.CommandContext(t.Context(), "sh", "-ec", script, commit, t.TempDir(), dir) //nolint:gosec // the test chooses the commit
		build.Dir = testkit.Root(t)
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("building %s (a shallow clone needs 'git fetch --unshallow'): %v\n%s", commit, err, out)
		}
	})
	n.binary = filepath.Join(dir, "surehook")
}

// Upgrade undoes UseRelease at the next start.
func (n *Node) Upgrade() { n.binary = "" }
