package membership

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

const (
	// absentFor is how long the limits of a stopped node still apply.
	absentFor = 24 * time.Hour
	// maxAbsent bounds the registry where nodes come and go under new names.
	maxAbsent = 100
	// maxDifferences bounds the text of the problem.
	maxDifferences = 5
)

// register adds a new entry, and removes that of the node's previous run.
func register(list *storage.NodeList, self storage.NodeEntry) {
	if i := previousRun(list, self); i >= 0 {
		list.Entries = slices.Delete(list.Entries, i, i+1)
	}
	list.Entries = append(list.Entries, self)
}

// previousRun returns the index of the latest stopped node that is most like self, or -1.
// Embedded engines on one host can have the same name and no directory.
func previousRun(list *storage.NodeList, self storage.NodeEntry) int {
	for _, matches := range []func(storage.NodeEntry) bool{
		func(e storage.NodeEntry) bool { return e.Directory != "" && e.Directory == self.Directory },
		func(e storage.NodeEntry) bool { return e.Name == self.Name && maps.Equal(e.Limits, self.Limits) },
		func(e storage.NodeEntry) bool { return e.Name == self.Name },
	} {
		for i, entry := range slices.Backward(list.Entries) {
			if !list.Runs(entry) && matches(entry) {
				return i
			}
		}
	}
	return -1
}

// noteAbsences records which nodes have stopped or returned, and reports whether any has.
func noteAbsences(list *storage.NodeList) (changed bool) {
	for i := range list.Entries {
		entry := &list.Entries[i]
		runs := list.Runs(*entry)
		if runs == entry.AbsentSince.IsZero() {
			continue
		}
		changed = true
		entry.Faulted = nil
		entry.Decided = nil
		entry.AbsentSince = list.Now
		if runs {
			entry.AbsentSince = time.Time{}
		}
	}
	return changed
}

// forgetExpired removes the nodes that have been absent for absentFor, and reports whether there were any.
func forgetExpired(list *storage.NodeList) (changed bool) {
	before := len(list.Entries)
	list.Entries = slices.DeleteFunc(list.Entries, func(entry storage.NodeEntry) bool {
		return !entry.AbsentSince.IsZero() && list.Now.Sub(entry.AbsentSince) >= absentFor
	})
	return len(list.Entries) < before
}

// forgetSurplus removes the oldest absent nodes beyond maxAbsent, except those whose removal would lower a limit.
func forgetSurplus(list *storage.NodeList, own Limits) {
	surplus := len(list.Entries) - len(list.Running()) - maxAbsent
	for i := 0; surplus > 0 && i < len(list.Entries); {
		entry := list.Entries[i]
		if list.Runs(entry) || own.widenedBy(list.Entries[i+1:]).keepsMore(entry) {
			i++
			continue
		}
		list.Entries = slices.Delete(list.Entries, i, i+1)
		surplus--
	}
}

// faultedNodes inverts the Faulted lists of the running nodes, except that of one process.
func faultedNodes(list *storage.NodeList, except string) map[int64][]int64 {
	nodes := map[int64][]int64{}
	for _, entry := range list.Running() {
		if entry.Process == except {
			continue
		}
		for _, endpoint := range entry.Faulted {
			nodes[endpoint] = append(nodes[endpoint], entry.Lease.Epoch)
		}
	}
	return nodes
}

// decidedEndpoints joins the Decided lists of the running nodes, except that of one process.
func decidedEndpoints(list *storage.NodeList, except string) map[int64]bool {
	endpoints := map[int64]bool{}
	for _, entry := range list.Running() {
		if entry.Process == except {
			continue
		}
		for _, endpoint := range entry.Decided {
			endpoints[endpoint] = true
		}
	}
	return endpoints
}

// differences describes how the other nodes differ from self, or returns "". An absent
// node matters only while it raises a limit.
func differences(list *storage.NodeList, self storage.NodeEntry) string {
	var found []string
	for _, flag := range slices.Sorted(maps.Keys(self.Settings)) {
		if difference := largestDifference(flag, self, list.Entries); difference != "" {
			found = append(found, difference)
		}
	}
	for _, other := range list.Running() {
		if key := other.EncryptionKey(); key != "" && !slices.Contains(self.Keys, key) {
			found = append(found, fmt.Sprintf("node %s encrypts with a master key that this node lacks", other.Name))
			break
		}
	}
	if more := len(found) - maxDifferences; more > 0 {
		found = append(found[:maxDifferences], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(found, "; ")
}

// largestDifference names one node that differs in a setting. For a limit, that is the one that keeps the most.
func largestDifference(flag string, self storage.NodeEntry, entries []storage.NodeEntry) (text string) {
	var largest int64
	for _, other := range slices.Backward(entries) {
		difference := differenceIn(flag, self, other)
		if difference == "" {
			continue
		}
		if text == "" || exceeds(other.Limits[flag], largest) {
			text = difference
			largest = other.Limits[flag]
		}
	}
	if _, isLimit := self.Limits[flag]; isLimit && text != "" {
		text += " (the value that keeps the most applies)"
	}
	return text
}

func differenceIn(flag string, self, other storage.NodeEntry) string {
	value, stated := other.Settings[flag]
	if !stated || value == self.Settings[flag] {
		return ""
	}
	text := fmt.Sprintf("--%s is %s here and %s on node %s", flag, self.Settings[flag], value, other.Name)
	if other.AbsentSince.IsZero() {
		return text
	}
	if limit, isLimit := other.Limits[flag]; !isLimit || !exceeds(limit, self.Limits[flag]) {
		return ""
	}
	return text + ", which has stopped but counts until " + other.AbsentSince.Add(absentFor).UTC().Format(time.RFC3339)
}
