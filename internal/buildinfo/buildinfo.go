// Package buildinfo reports the version and the commit that the program was built from.
package buildinfo

import (
	"cmp"
	"runtime/debug"
	"strings"

	"golang.org/x/mod/module"
)

// Release is the version of this source tree. The Makefile reads it from this line, and a
// test compares it with the Helm chart, the changelog and the upgrade notes.
const Release = "1.3.0"

// commit is set by the linker, for builds in which the go command cannot ask git.
// It ends in -dirty if the tree was modified.
var commit string

// archiveCommit is replaced by git archive: see export-subst in .gitattributes.
const archiveCommit = "$Format:%H$"

// shortCommitLen is the number of hexadecimal digits that Go's pseudo-versions use too.
const shortCommitLen = 12

// Info identifies a build.
type Info struct {
	Version  string `json:"version"`
	Commit   string `json:"commit,omitempty"`   // empty if the build does not know it
	Modified bool   `json:"modified,omitempty"` // the tree had uncommitted changes
}

// Read describes the running program.
func Read() Info {
	build, ok := debug.ReadBuildInfo()
	if !ok {
		build = &debug.BuildInfo{}
	}
	return describe(build, commit, archiveCommit)
}

func describe(build *debug.BuildInfo, linked, archived string) Info {
	info := Info{Version: Release}
	var fromModule, fromGit string
	// Without a tag, the module's version is a pseudo-version, which names only a commit.
	version := strings.TrimSuffix(build.Main.Version, "+dirty")
	if rev, err := module.PseudoVersionRev(version); err == nil {
		fromModule = rev
	} else if tagged, ok := strings.CutPrefix(version, "v"); ok {
		info.Version = tagged
	}
	if linked != "" {
		info.Commit, info.Modified = strings.CutSuffix(linked, "-dirty")
		return info
	}
	// An archive comes before git, because it may have been unpacked in another repository.
	if !strings.HasPrefix(archived, "$") {
		return Info{Version: Release, Commit: archived}
	}
	for _, setting := range build.Settings {
		switch setting.Key {
		case "vcs.revision":
			fromGit = setting.Value
		case "vcs.modified":
			info.Modified = setting.Value == "true"
		}
	}
	info.Commit = cmp.Or(fromGit, fromModule)
	return info
}

// String returns the version, followed by the commit if that is known.
func (i Info) String() string {
	if i.Commit == "" {
		return i.Version
	}
	details := "commit " + i.Commit[:min(len(i.Commit), shortCommitLen)]
	if i.Modified {
		details += ", modified"
	}
	return i.Version + " (" + details + ")"
}
