package archtest

import (
	"os"
	"path"
	"strings"
	"testing"
)

// .dockerignore is an allowlist, so a new or moved embedded file would break the image build.
func TestImageBuildHasEveryEmbeddedFile(t *testing.T) {
	rules, err := os.ReadFile(moduleRoot + "/.dockerignore")
	if err != nil {
		t.Fatal(err)
	}
	// The earlier rules only let the builder enter directories.
	_, exceptions, _ := strings.Cut(string(rules), "\n**/*.*\n")
	allowed := func(file string) bool {
		for ; file != "."; file = path.Dir(file) {
			for rule := range strings.SplitSeq(exceptions, "\n") {
				if match, _ := path.Match(rule, "!"+file); match && rule[0] == '!' {
					return true
				}
			}
		}
		return false
	}
	for _, p := range packages(t) {
		if _, _, inProduct := floor(p.name()); !inProduct {
			continue
		}
		for _, file := range p.EmbedFiles {
			if file = path.Join(p.name(), file); !allowed(file) {
				t.Errorf(".dockerignore excludes %s", file)
			}
		}
	}
}
