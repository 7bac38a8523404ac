//go:build unix

package binaries

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

// fakeGo stands in for "go build -pgo=off -o BINARY". The binary holds the flags and the source.
const fakeGo = `#!/bin/sh
echo "$GOFLAGS $CGO_ENABLED $2 $(cat source)" > "$4"
[ "$(cat source)" != broken ]
`

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil {
		t.Fatalf("no error, want %q", want)
	}
	if !strings.Contains(err.Error(), want) {
		t.Fatalf("error %q, want %q", err, want)
	}
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o700); err != nil {
		t.Fatal(err)
	}
}

func git(t *testing.T, dir string, args ...string) string {
	t.Helper()
	testkit.Program(t, "git")
	env := []string{
		"GIT_CONFIG_GLOBAL=" + os.DevNull, "GIT_AUTHOR_NAME=test", "GIT_AUTHOR_EMAIL=test@example.com",
		"GIT_COMMITTER_NAME=test", "GIT_COMMITTER_EMAIL=test@example.com",
	}
	out, err := output(t.Context(), dir, env, "git", args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// repository commits each source in turn, and returns the root and the hashes.
func repository(t *testing.T, sources ...string) (root string, hashes []string) {
	t.Helper()
	root = t.TempDir()
	git(t, root, "init")
	for _, source := range sources {
		writeFile(t, filepath.Join(root, "source"), source)
		git(t, root, "add", "source")
		git(t, root, "commit", "-m", source)
		hashes = append(hashes, git(t, root, "rev-parse", "HEAD"))
	}
	return root, hashes
}

func fakeBuilder(t *testing.T, root string) *Builder {
	t.Helper()
	b := &Builder{root: root, scratch: t.TempDir(), progress: io.Discard}
	if err := b.configure(t.Context()); err != nil {
		t.Fatal(err)
	}
	b.goCommand = filepath.Join(b.scratch, "go")
	writeFile(t, b.goCommand, fakeGo)
	return b
}

func TestAnUnchangedCheckoutBuildsTheSameBinaryAsItsCommit(t *testing.T) {
	root, _ := repository(t, "$Format:%H$")
	writeFile(t, filepath.Join(root, ".gitattributes"), "source export-subst\n")
	git(t, root, "add", ".gitattributes")
	git(t, root, "commit", "-m", "stamp archives")
	b := fakeBuilder(t, root)
	tree, err := b.WorkingTree(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	commit, err := b.Other(t.Context(), "HEAD")
	if err != nil {
		t.Fatal(err)
	}
	if tree.Digest != commit.Digest {
		t.Error("the binaries differ, want identical ones")
	}
}

func TestBothSidesAreBuiltAlikeAndCommitsAreCached(t *testing.T) {
	t.Setenv("GOFLAGS", "-race")
	root, hashes := repository(t, "old")
	writeFile(t, filepath.Join(root, "source"), "edited")
	b := fakeBuilder(t, root)
	tree, err := b.WorkingTree(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	commit, err := b.Other(t.Context(), "HEAD")
	if err != nil {
		t.Fatal(err)
	}
	if tree.Digest == commit.Digest {
		t.Error("different binaries have the same digest")
	}
	for binary, source := range map[string]string{tree.Path: "edited", commit.Path: "old"} {
		got, err := os.ReadFile(binary)
		if err != nil {
			t.Fatal(err)
		}
		if want := "-trimpath -buildvcs=false 0 -pgo=off " + source + "\n"; string(got) != want {
			t.Errorf("built %q, want %q", got, want)
		}
	}
	b.goCommand = "false"
	if _, err := b.commit(t.Context(), hashes[0]); err != nil {
		t.Errorf("the commit was built again: %v", err)
	}
}

func TestFailedBuildIsNotCached(t *testing.T) {
	root, hashes := repository(t, "broken")
	_, err := fakeBuilder(t, root).commit(t.Context(), hashes[0])
	wantError(t, err, "build "+hashes[0][:7])
	if left, _ := os.ReadDir(filepath.Join(root, cachePath)); len(left) > 0 {
		t.Errorf("the cache holds %v", left)
	}
}

func TestCacheKeyFollowsTheBuildSettings(t *testing.T) {
	root := t.TempDir()
	keys := map[string]bool{}
	record := func(change string) {
		key := fakeBuilder(t, root).cached("hash")
		if keys[key] {
			t.Errorf("%s does not change the key %s", change, key)
		}
		keys[key] = true
	}
	record("nothing")
	t.Setenv("GOFIPS140", "latest")
	record("a Go setting")
}

func TestResolveCommit(t *testing.T) {
	root, hashes := repository(t, "first", "second")
	got, err := resolveCommit(t.Context(), root, "HEAD~1")
	if err != nil {
		t.Fatal(err)
	}
	if got != hashes[0] {
		t.Errorf("got %s, want %s", got, hashes[0])
	}
	for _, revision := range []string{"typo", "HEAD:source"} {
		_, err = resolveCommit(t.Context(), root, revision)
		wantError(t, err, "is not a commit in this repository")
	}
	shallow := t.TempDir()
	git(t, shallow, "clone", "--depth=1", "file://"+root, ".")
	_, err = resolveCommit(t.Context(), shallow, hashes[0])
	wantError(t, err, "git fetch --unshallow")
}
