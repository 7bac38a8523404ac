// Affected prints the packages that the changes since a commit can affect, one per line.
// The changes include the working tree and untracked files. Run it in the module's root:
//
//	go run ./scripts/affected COMMIT
//
// With -tests, it prints the packages whose tests have changed, each with the names of those tests.
// With -platforms, it prints the changed files that depend on the operating system.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

func main() {
	tests := flag.Bool("tests", false, "list the changed tests")
	platformFiles := flag.Bool("platforms", false, "list the changed files that depend on the operating system")
	flag.Parse()
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "usage: affected [-tests | -platforms] COMMIT")
		os.Exit(2)
	}
	list := run
	switch {
	case *tests:
		list = changedTests
	case *platformFiles:
		list = changedPlatformFiles
	}
	lines, err := list(context.Background(), ".", flag.Arg(0))
	if err != nil {
		fmt.Fprintln(os.Stderr, "affected:", err)
		os.Exit(1)
	}
	for _, line := range lines {
		fmt.Println(line)
	}
}

func run(ctx context.Context, root, base string) ([]string, error) {
	files, err := changedFiles(ctx, root, base)
	if err != nil {
		return nil, err
	}
	packages, err := listPackages(ctx, root)
	if err != nil {
		return nil, err
	}
	return affected(packages, files), nil
}

// changedFiles lists a renamed file under both of its names.
func changedFiles(ctx context.Context, root, base string) ([]string, error) {
	tracked, err := output(ctx, root, "git", "diff", "-z", "--name-only", "--no-renames", "--end-of-options", base, "--")
	if err != nil {
		return nil, err
	}
	untracked, err := output(ctx, root, "git", "ls-files", "-z", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	return strings.FieldsFunc(string(tracked)+string(untracked), func(r rune) bool { return r == 0 }), nil
}

func listPackages(ctx context.Context, root string) ([]pkg, error) {
	const fields = "ImportPath,Dir,Root,Imports,Deps,TestImports,XTestImports,GoFiles,TestGoFiles,XTestGoFiles,Error,DepsErrors"
	out, err := output(ctx, root, "go", "list", "-e", "-json="+fields, "./...")
	if err != nil {
		return nil, err
	}
	var packages []pkg
	for decoder := json.NewDecoder(bytes.NewReader(out)); ; {
		var p pkg
		err := decoder.Decode(&p)
		if errors.Is(err, io.EOF) {
			return packages, nil
		}
		if err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		dir, err := filepath.Rel(p.Root, p.Dir)
		if err != nil {
			return nil, err
		}
		p.path = filepath.ToSlash(dir)
		packages = append(packages, p)
	}
}

func output(ctx context.Context, dir, program string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, program, args...) //nolint:gosec // the developer names the commit
	cmd.Dir = dir
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w\n%s", program, args[0], err, &stderr)
	}
	return out, nil
}
