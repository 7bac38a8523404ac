package paired

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/surehook/surehook/bench/traffic"
)

const (
	mainPackage  = "./cmd/surehook"
	floorPackage = "./bench/floor"
	cachePath    = "bin/paired"
)

// buildEnv replaces the caller's settings for both builds. With these flags, a
// binary does not depend on the directory or the git state of its source.
var buildEnv = []string{"GOFLAGS=-trimpath -buildvcs=false", "CGO_ENABLED=0", "GOWORK=off", "GOTOOLCHAIN=local"}

// codegenVariables are the inherited Go settings that change a binary.
var codegenVariables = []string{"GOOS", "GOARCH", "GOAMD64", "GOARM64", "GOEXPERIMENT", "GOFIPS140"}

// builder compiles the working tree and commits with the same toolchain and flags.
type builder struct {
	root      string // of the repository
	scratch   string // the caller removes it
	goCommand string
	goVersion string
	settings  string // a digest of everything besides the source and the Go version that changes a binary
	progress  io.Writer
}

// newBuilder returns a builder for the checkout that holds the current directory.
func newBuilder(ctx context.Context, progress io.Writer) (*builder, error) {
	root, err := output(ctx, ".", nil, "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return nil, fmt.Errorf("this benchmark needs a git checkout: %w", err)
	}
	b := &builder{root: root, progress: progress}
	if err := b.configure(ctx); err != nil {
		return nil, err
	}
	b.scratch, err = os.MkdirTemp("", "surehook-paired-")
	return b, err
}

// configure selects the working tree's toolchain.
func (b *builder) configure(ctx context.Context) error {
	out, err := output(ctx, b.root, nil, "go", slices.Concat([]string{"env", "GOROOT", "GOVERSION"}, codegenVariables)...)
	if err != nil {
		return err
	}
	goRoot, rest, _ := strings.Cut(out, "\n")
	version, variables, _ := strings.Cut(rest, "\n")
	b.goCommand = filepath.Join(goRoot, "bin", "go")
	b.goVersion, _, _ = strings.Cut(version, " ") // a development version continues with its date
	digest := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", version, variables, buildEnv))
	b.settings = fmt.Sprintf("%.4x", digest)
	return nil
}

// workingTree builds the files as they are, committed or not. The output path
// stays the same, so Go links nothing if the source has not changed.
func (b *builder) workingTree(ctx context.Context) (string, error) {
	binary := b.cached("working-tree")
	fmt.Fprintln(b.progress, "building the working tree (the first build takes several minutes)")
	if err := b.compile(ctx, b.root, mainPackage, binary); err != nil {
		return "", fmt.Errorf("build the working tree: %w", err)
	}
	return binary, nil
}

// reference returns the build that the working tree is compared with.
func (b *builder) reference(ctx context.Context, hash string) (string, error) {
	if hash != floorName {
		return b.commit(ctx, hash)
	}
	binary := b.cached(floorName)
	if err := b.compile(ctx, b.root, floorPackage, binary); err != nil {
		return "", fmt.Errorf("build the floor: %w", err)
	}
	return binary, nil
}

// commit returns the cached build of a commit, and builds it if there is none.
func (b *builder) commit(ctx context.Context, hash string) (string, error) {
	binary := b.cached(hash)
	_, err := os.Stat(binary)
	if err == nil {
		fmt.Fprintf(b.progress, "using the cached build of %.7s\n", hash)
		return binary, nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	fmt.Fprintf(b.progress, "building %.7s\n", hash)
	source, err := traffic.ExportRevision(ctx, b.root, hash, b.scratch)
	if err != nil {
		return "", err
	}
	// The rename keeps an interrupted build out of the cache.
	partial := fmt.Sprintf("%s.%d.partial", binary, os.Getpid())
	defer func() { _ = os.Remove(partial) }() // absent after the rename
	if err := b.compile(ctx, source, mainPackage, partial); err != nil {
		return "", fmt.Errorf("build %.7s: %w", hash, err)
	}
	return binary, os.Rename(partial, binary)
}

func (b *builder) cached(name string) string {
	return filepath.Join(b.root, cachePath, name+"-"+b.goVersion+"-"+b.settings)
}

func (b *builder) compile(ctx context.Context, source, pkg, binary string) error {
	if err := os.MkdirAll(filepath.Dir(binary), 0o750); err != nil {
		return err
	}
	// An interrupted go command leaves its work directory behind.
	env := slices.Concat(buildEnv, []string{"GOTMPDIR=" + b.scratch})
	// Some older commits have a default.pgo, which would apply to their side only.
	_, err := output(ctx, source, env, b.goCommand, "build", "-pgo=off", "-o", binary, pkg)
	return err
}

// resolveAgainst returns floorName, plainName, binaryName or the full hash of a commit.
func resolveAgainst(ctx context.Context, root, against string) (string, error) {
	switch {
	case against == floorName, against == plainName:
		return against, nil
	case filepath.IsAbs(against), strings.HasPrefix(against, "."): // no revision starts this way
		_, err := os.Stat(against)
		return binaryName, err
	}
	return resolveCommit(ctx, root, against)
}

// resolveCommit returns the full hash of a revision.
func resolveCommit(ctx context.Context, root, revision string) (string, error) {
	hash, err := output(ctx, root, nil, "git", "rev-parse", "--verify", "--quiet", "--end-of-options", revision+"^{commit}")
	if err == nil {
		return hash, nil
	}
	shallow, err := output(ctx, root, nil, "git", "rev-parse", "--is-shallow-repository")
	if err != nil {
		return "", err
	}
	if shallow == "true" {
		return "", fmt.Errorf("%q is not a commit in this shallow clone: run 'git fetch --unshallow'", revision)
	}
	return "", fmt.Errorf("%q is not a commit in this repository", revision)
}

// install copies a binary and returns its SHA-256 digest. Running copies keeps
// a later build from replacing a binary between pairs, and puts both binaries
// in the same state in the page cache.
func install(from, to string) (digest [sha256.Size]byte, err error) {
	content, err := os.ReadFile(from)
	if err != nil {
		return digest, err
	}
	file, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o700)
	if err != nil {
		return digest, err
	}
	_, err = file.Write(content)
	// Without the sync, the kernel would write the copy to disk during a measurement.
	return sha256.Sum256(content), errors.Join(err, file.Sync(), file.Close())
}

// output runs a program with additional environment variables and returns its standard output.
func output(ctx context.Context, dir string, env []string, name string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), env...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", filepath.Base(name), args[0], err, bytes.TrimSpace(stderr.Bytes()))
	}
	return strings.TrimSpace(string(out)), nil
}
