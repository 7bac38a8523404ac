// Package binaries provides the programs that the benchmarks measure: the working tree,
// commits and the limit. It builds all of them with the same toolchain and flags, and
// caches the builds in the checkout.
package binaries

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// The names of binaries that are not commits.
const (
	WorkingTreeName = "working tree"
	LimitName       = "the limit" // bench/floor
	FileName        = "binary"
)

// shortHash is the length of a commit's name.
const shortHash = 7

// Binary is a private copy of a program, which lasts until its Builder is closed.
type Binary struct {
	Name   string // for reports
	Path   string
	Digest [sha256.Size]byte
}

// Builder builds and copies binaries. It is not safe for concurrent use.
type Builder struct {
	scratch  string
	progress io.Writer

	// These are set before the first build.
	root      string // of the repository
	goCommand string
	goVersion string
	settings  string // a digest of everything besides the source and the Go version that changes a binary
}

// NewBuilder returns a builder that announces its builds on progress.
func NewBuilder(progress io.Writer) (*Builder, error) {
	scratch, err := os.MkdirTemp("", "surehook-binaries-")
	if err != nil {
		return nil, err
	}
	return &Builder{scratch: scratch, progress: progress}, nil
}

// Close removes the builder's copies, and keeps the cache.
func (b *Builder) Close() error { return os.RemoveAll(b.scratch) }

// WorkingTree builds Surehook from the checkout. If prebuilt is set, that file is used instead.
func (b *Builder) WorkingTree(ctx context.Context, prebuilt string) (Binary, error) {
	if prebuilt != "" {
		return b.install(WorkingTreeName, prebuilt)
	}
	return b.checkedOut(ctx, WorkingTreeName, mainPackage)
}

// Limit builds bench/floor, a sender that stores nothing.
func (b *Builder) Limit(ctx context.Context) (Binary, error) {
	return b.checkedOut(ctx, LimitName, floorPackage)
}

// Other returns the build of a git revision, or the file at a path that starts with / or a dot.
func (b *Builder) Other(ctx context.Context, revisionOrPath string) (Binary, error) {
	if isPath(revisionOrPath) {
		return b.install(FileName, revisionOrPath)
	}
	if err := b.findCheckout(ctx); err != nil {
		return Binary{}, err
	}
	hash, err := resolveCommit(ctx, b.root, revisionOrPath)
	if err != nil {
		return Binary{}, err
	}
	binary, err := b.commit(ctx, hash)
	if err != nil {
		return Binary{}, err
	}
	return b.install(hash[:shortHash], binary)
}

// isPath tells a file from a revision, which never starts this way.
func isPath(name string) bool { return filepath.IsAbs(name) || strings.HasPrefix(name, ".") }

// install copies a binary. Running copies keeps a later build from replacing a binary
// between runs, and puts all binaries in the same state in the page cache.
func (b *Builder) install(name, from string) (Binary, error) {
	content, err := os.ReadFile(from)
	if err != nil {
		return Binary{}, err
	}
	file, err := os.CreateTemp(b.scratch, "surehook-")
	if err != nil {
		return Binary{}, err
	}
	_, err = file.Write(content)
	// Without the sync, the kernel would write the copy to disk during a measurement.
	err = errors.Join(err, file.Chmod(0o700), file.Sync(), file.Close())
	return Binary{Name: name, Path: file.Name(), Digest: sha256.Sum256(content)}, err
}
