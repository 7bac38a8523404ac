package traffic

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Build compiles the module that contains source and returns the binary's path.
func Build(ctx context.Context, source, outDir string) (string, error) {
	binary := filepath.Join(outDir, "surehook.bin")
	_, err := command(ctx, source, "go", "build", "-buildvcs=false", "-o", binary, "github.com/surehook/surehook/cmd/surehook")
	return binary, err
}

// resolveBaseline returns the path of the baseline binary. If baseline is not a
// file, it is a git revision, which is exported to dir and built there.
func resolveBaseline(ctx context.Context, baseline, dir string) (string, error) {
	if info, err := os.Stat(baseline); err == nil && info.Mode().IsRegular() {
		return filepath.Abs(baseline)
	}
	root, err := command(ctx, ".", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return "", err
	}
	source, err := ExportRevision(ctx, root, baseline, dir)
	if err != nil {
		return "", err
	}
	return Build(ctx, source, source)
}

// ExportRevision writes the files of a revision of the repository at root to a
// subdirectory of dir, and returns that subdirectory.
func ExportRevision(ctx context.Context, root, revision, dir string) (string, error) {
	archive := filepath.Join(dir, "baseline.tar")
	if _, err := command(ctx, root, "git", "archive", "--prefix=baseline/", "-o", archive, "--end-of-options", revision); err != nil {
		return "", err
	}
	if _, err := command(ctx, dir, "tar", "-xf", archive); err != nil {
		return "", err
	}
	return filepath.Join(dir, "baseline"), nil
}

func command(ctx context.Context, dir, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	text := strings.TrimSpace(string(out))
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", name, args[0], err, text)
	}
	return text, nil
}
