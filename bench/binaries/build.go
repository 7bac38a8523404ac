package binaries

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const (
	mainPackage  = "./cmd/surehook"
	floorPackage = "./bench/floor"
	cachePath    = "bin/bench-builds"
)

// buildEnv replaces the caller's settings for all builds. With these flags, a
// binary does not depend on the directory or the git state of its source.
var buildEnv = []string{"GOFLAGS=-trimpath -buildvcs=false", "CGO_ENABLED=0", "GOWORK=off", "GOTOOLCHAIN=local"}

// codegenVariables are the inherited Go settings that change a binary.
var codegenVariables = []string{"GOOS", "GOARCH", "GOAMD64", "GOARM64", "GOEXPERIMENT", "GOFIPS140"}

// findCheckout selects the checkout that holds the current directory. Only builds call it,
// so an existing binary can be measured without git.
func (b *Builder) findCheckout(ctx context.Context) (err error) {
	if b.root != "" {
		return nil
	}
	if b.root, err = output(ctx, ".", nil, "git", "rev-parse", "--show-toplevel"); err != nil {
		return fmt.Errorf("this benchmark needs a git checkout: %w", err)
	}
	return b.configure(ctx)
}

// configure selects the working tree's toolchain.
func (b *Builder) configure(ctx context.Context) error {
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

// checkedOut builds a package from the files as they are, committed or not. The output
// path stays the same, so Go links nothing if the source has not changed.
func (b *Builder) checkedOut(ctx context.Context, name, pkg string) (Binary, error) {
	if err := b.findCheckout(ctx); err != nil {
		return Binary{}, err
	}
	binary := b.cached(filepath.Base(pkg))
	fmt.Fprintf(b.progress, "building %s\n", pkg)
	if err := b.compile(ctx, b.root, pkg, binary); err != nil {
		return Binary{}, fmt.Errorf("build %s: %w", pkg, err)
	}
	return b.install(name, binary)
}

// commit returns the cached build of a commit, and builds it if there is none.
func (b *Builder) commit(ctx context.Context, hash string) (string, error) {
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
	source, err := b.export(ctx, hash)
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

// export writes the files of a commit to a new directory, and returns that directory.
func (b *Builder) export(ctx context.Context, hash string) (string, error) {
	archive := filepath.Join(b.scratch, hash+".tar")
	// An archive of the commit itself would have its hash in the source, unlike a checkout.
	if _, err := output(ctx, b.root, nil, "git", "archive", "--prefix="+hash+"/", "-o", archive, hash+"^{tree}"); err != nil {
		return "", err
	}
	if _, err := output(ctx, b.scratch, nil, "tar", "-xf", archive); err != nil {
		return "", err
	}
	return filepath.Join(b.scratch, hash), nil
}

func (b *Builder) cached(name string) string {
	return filepath.Join(b.root, cachePath, name+"-"+b.goVersion+"-"+b.settings)
}

func (b *Builder) compile(ctx context.Context, source, pkg, binary string) error {
	if err := os.MkdirAll(filepath.Dir(binary), 0o750); err != nil {
		return err
	}
	// An interrupted go command leaves its work directory behind.
	env := slices.Concat(buildEnv, []string{"GOTMPDIR=" + b.scratch})
	// Some older commits have a default.pgo, which would apply to their side only.
	_, err := output(ctx, source, env, b.goCommand, "build", "-pgo=off", "-o", binary, pkg)
	return err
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
