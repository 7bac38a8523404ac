package buildinfo

import (
	"os"
	"regexp"
	"runtime/debug"
	"testing"
)

func TestEveryKindOfBuildIsDescribed(t *testing.T) {
	const (
		hash       = "0123456789abcdef0123456789abcdef01234567"
		pseudo     = "v0.0.0-20260102030405-0123456789ab"
		unexpanded = "$Format"
		clean      = Release + " (commit 0123456789ab)"
		modified   = Release + " (commit 0123456789ab, modified)"
	)
	git := func(modified string) []debug.BuildSetting {
		return []debug.BuildSetting{{Key: "vcs.revision", Value: hash}, {Key: "vcs.modified", Value: modified}}
	}
	for _, test := range []struct {
		name, module, linked, archived, want string
		settings                             []debug.BuildSetting
	}{
		{name: "copy without git", module: "(devel)", archived: unexpanded, want: Release},
		{name: "clone", module: pseudo, settings: git("false"), archived: unexpanded, want: clean},
		{name: "modified clone", module: pseudo + "+dirty", settings: git("true"), archived: unexpanded, want: modified},
		{name: "modified tag", module: "v9.0.0+dirty", settings: git("true"), archived: unexpanded, want: "9.0.0 (commit 0123456789ab, modified)"},
		{name: "go install at a commit", module: pseudo, archived: unexpanded, want: clean},
		{name: "go install at a tag", module: "v9.0.0-rc.1", archived: unexpanded, want: "9.0.0-rc.1"},
		{name: "linker", module: "(devel)", linked: hash + "-dirty", archived: unexpanded, want: modified},
		{name: "archive", module: "(devel)", archived: hash, want: clean},
		{name: "archive in another repository", module: "v9.0.0+dirty", settings: git("true"), archived: hash, want: clean},
	} {
		build := &debug.BuildInfo{Main: debug.Module{Version: test.module}, Settings: test.settings}
		if got := describe(build, test.linked, test.archived).String(); got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}

func TestEveryFileNamesTheSameRelease(t *testing.T) {
	for _, place := range []struct{ file, pattern string }{
		{"buildinfo.go", `const Release = "(.*)"`}, // the form that the Makefile reads
		{"../../deploy/helm/surehook/Chart.yaml", `version: (.*)`},
		{"../../deploy/helm/surehook/Chart.yaml", `appVersion: "(.*)"`},
		{"../../sdk/python/pyproject.toml", `version = "(.*)"`},
		{"../../sdk/typescript/package.json", `  "version": "(.*)",`},
		{"../../CHANGELOG.md", `## (\d.*)`},
		{"../../docs/upgrading.md", `\| (\d\S*) \|.*`},
	} {
		text, err := os.ReadFile(place.file)
		if err != nil {
			t.Fatal(err)
		}
		first := regexp.MustCompile(`(?m)^` + place.pattern + `$`).FindSubmatch(text)
		if first == nil || string(first[1]) != Release {
			t.Errorf("%s: the first line like %s is %q, but the release is %s", place.file, place.pattern, first, Release)
		}
	}
}
