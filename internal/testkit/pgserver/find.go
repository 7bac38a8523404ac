package pgserver

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

// MinVersion is the oldest PostgreSQL that Surehook is tested with.
const MinVersion = 15

//go:embed places.txt
var placesFile string

// places returns the patterns of the directories where packages put the programs.
func places() []string {
	var patterns []string
	for line := range strings.Lines(placesFile) {
		if strings.HasPrefix(line, "/") {
			patterns = append(patterns, strings.Fields(line)[0])
		}
	}
	return patterns
}

// candidates returns the directories that match the patterns, and those that links such as
// initdb-18 on the PATH lead to. Homebrew creates these links under any prefix.
func candidates(patterns []string) []string {
	var dirs []string
	for _, pattern := range patterns {
		matches, _ := filepath.Glob(pattern) // its only error is a bad pattern
		dirs = append(dirs, matches...)
	}
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		if !filepath.IsAbs(dir) {
			continue
		}
		links, _ := filepath.Glob(filepath.Join(dir, "initdb-*")) // as above
		for _, link := range links {
			if path, err := filepath.EvalSymlinks(link); err == nil {
				dirs = append(dirs, filepath.Dir(path))
			}
		}
	}
	return dirs
}

// Find tells the folder that holds initdb and postgres, of version MinVersion
// or later: the one on the PATH, else the newest of those where packages put
// them. The error says what to install.
func Find() (bin string, err error) { return find(places()) }

func find(places []string) (string, error) {
	var tooOld []string
	try := func(dir string) int {
		v, err := version(dir)
		if err == nil && v < MinVersion {
			tooOld = append(tooOld, fmt.Sprintf("%s has version %d", dir, v))
		}
		return v
	}
	for _, program := range []string{"postgres", "initdb"} {
		if path, err := exec.LookPath(program); err == nil {
			// A link leads to the folder with the rest; beside a wrapper there
			// is none, and version says so.
			if path, err = filepath.EvalSymlinks(path); err == nil && try(filepath.Dir(path)) >= MinVersion {
				return filepath.Dir(path), nil
			}
		}
	}
	type found struct {
		dir     string
		version int
	}
	var all []found
	for _, dir := range candidates(places) {
		if v := try(dir); v >= MinVersion {
			all = append(all, found{dir, v})
		}
	}
	if len(all) > 0 {
		return slices.MaxFunc(all, func(a, b found) int { return cmp.Compare(a.version, b.version) }).dir, nil
	}
	why := "found none"
	if len(tooOld) > 0 {
		slices.Sort(tooOld)
		why = strings.Join(slices.Compact(tooOld), ", ")
	}
	return "", fmt.Errorf("pgserver: PostgreSQL %d or later is needed, with initdb and postgres: %s; %s", MinVersion, why, advice())
}

// advice says how to get a server here.
func advice() string {
	how := "install the package postgresql (Debian, Ubuntu: `scripts/install-test-deps.sh`; Fedora: `dnf install postgresql-server`; Alpine: `apk add postgresql`)"
	switch runtime.GOOS {
	case "darwin":
		how = "install it with `brew install postgresql@18`"
	case "windows":
		how = "servers can't be started on Windows"
	}
	return how + ", or name a running server in " + Env + " (a DSN like postgres://user:password@host:5432/postgres)"
}

// version asks the programs in a folder for their major version. It is an error
// when initdb or postgres isn't among them.
func version(dir string) (int, error) {
	if _, err := os.Stat(filepath.Join(dir, "initdb")); err != nil {
		return 0, err
	}
	out, err := exec.CommandContext(context.Background(), filepath.Join(dir, "postgres"), "--version").Output() //nolint:gosec // from the PATH, or where packages put it
	if err != nil {
		return 0, err
	}
	return parseVersion(string(out))
}

// parseVersion reads the major version from a line like
// "postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)", "… 18beta1" included.
func parseVersion(line string) (int, error) {
	_, v, ok := strings.Cut(line, "(PostgreSQL) ")
	if !ok {
		return 0, errors.New("pgserver: not a version line of PostgreSQL: " + strconv.Quote(line))
	}
	end := strings.IndexFunc(v, func(r rune) bool { return r < '0' || r > '9' })
	if end < 0 {
		end = len(v)
	}
	return strconv.Atoi(v[:end])
}
