package archtest

import (
	"bytes"
	"os"
	"path"
	"strings"
	"testing"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"
)

// ignoredByDocker applies .dockerignore as Docker and BuildKit do while they walk the
// directories. The result can differ from that of matching the whole path at once.
func ignoredByDocker(t *testing.T, file string) (ignored bool) {
	text, err := os.ReadFile(moduleRoot + "/.dockerignore")
	if err != nil {
		t.Fatal(err)
	}
	rules, err := ignorefile.ReadAll(bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	matcher, err := patternmatcher.New(rules)
	if err != nil {
		t.Fatal(err)
	}
	var walked string
	var parent patternmatcher.MatchInfo
	for name := range strings.SplitSeq(file, "/") {
		walked = path.Join(walked, name)
		ignored, parent, err = matcher.MatchesUsingParentResults(walked, parent)
		if err != nil {
			t.Fatal(err)
		}
	}
	return ignored
}

// .dockerignore is an allowlist, so a new or moved embedded file would break the image build.
func TestImageBuildHasEveryEmbeddedFile(t *testing.T) {
	for _, p := range packages(t) {
		if _, _, inProduct := floor(p.name()); !inProduct {
			continue
		}
		for _, file := range p.EmbedFiles {
			if file = path.Join(p.name(), file); ignoredByDocker(t, file) {
				t.Errorf(".dockerignore excludes %s", file)
			}
		}
	}
}

func TestImageBuildGetsNoKeysOrData(t *testing.T) {
	for _, file := range []string{"deploy/compose/.env", "deploy/compose/sources.env", "data/master.key", "cmd/surehook/data/surehook.db", ".git/config"} {
		if !ignoredByDocker(t, file) {
			t.Errorf(".dockerignore sends %s to the builder", file)
		}
	}
}
