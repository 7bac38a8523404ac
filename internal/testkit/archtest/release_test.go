package archtest

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/mod/zip"
)

const moduleRoot = "../../.."

// go install and go get fail if any file breaks the rules for module archives,
// for example by having a name that Windows reserves.
func TestModuleCanBeZipped(t *testing.T) {
	files, err := zip.CheckDir(moduleRoot)
	if len(files.Valid) == 0 {
		t.Fatalf("no files were checked: %v", err)
	}
	if files.SizeError != nil {
		t.Error(files.SizeError)
	}
	for _, f := range files.Invalid {
		// Ignored files, such as test artifacts, are never published.
		if exec.Command("git", "check-ignore", "-q", f.Path).Run() != nil {
			t.Error(f)
		}
	}
}

// An existing database never runs a released migration again, so an edit would
// give old and new installations different schemas.
func TestReleasedMigrationsAreFrozen(t *testing.T) {
	sums, err := os.ReadFile("testdata/migrations.sha256")
	if err != nil {
		t.Fatal(err)
	}
	released := map[string]bool{}
	latest := map[string]string{} // highest released version in each directory
	for line := range strings.Lines(string(sums)) {
		want, file, _ := strings.Cut(strings.TrimSpace(line), "  ")
		content, err := os.ReadFile(filepath.Join(moduleRoot, file))
		if err != nil {
			t.Fatal(err)
		}
		if fmt.Sprintf("%x", sha256.Sum256(content)) != want {
			t.Errorf("%s is released and must not change; add a new migration instead", file)
		}
		dir, base := path.Split(file)
		released[file], latest[dir] = true, max(latest[dir], migrationVersion(base))
	}
	for dir, version := range latest {
		entries, err := os.ReadDir(filepath.Join(moduleRoot, dir))
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			if !released[dir+e.Name()] && migrationVersion(e.Name()) <= version {
				t.Errorf("%s%s must be numbered after released migration %s", dir, e.Name(), version)
			}
		}
	}
}

func migrationVersion(file string) string {
	version, _, _ := strings.Cut(file, "_")
	return version
}
