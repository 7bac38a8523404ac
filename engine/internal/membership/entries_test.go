package membership

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

const day = 24 * time.Hour

func node(name, directory string, retain time.Duration) storage.NodeEntry {
	entry := entryOf(Limits{Retain: retain})
	entry.Name = name
	entry.Directory = directory
	entry.Lease.Epoch = -1
	entry.Keys = []string{"key"}
	return entry
}

func TestRestartReplacesOnlyTheNodesOwnEntry(t *testing.T) {
	for name, c := range map[string]struct {
		started storage.NodeEntry
		want    time.Duration
	}{
		"same directory on a new host": {node("c", "dir-a", 7*day), 30 * day},
		"same name, new directory":     {node("a", "dir-c", 7*day), 30 * day},
		"the other node":               {node("b", "dir-b", 7*day), 90 * day},
		"a new node":                   {node("c", "", 7*day), 90 * day},
		"a new node without a limit":   {node("c", "", 0), 0},
	} {
		list := &storage.NodeList{Entries: []storage.NodeEntry{node("a", "dir-a", 90*day), node("b", "dir-b", 30*day)}}
		register(list, c.started)
		if got := (Limits{Retain: day}).widenedBy(list.Entries).Retain; got != c.want {
			t.Errorf("%s: the retention is %s, want %s", name, got, c.want)
		}
	}
}

func TestAbsentNodeCountsForADay(t *testing.T) {
	self := node("b", "", 30*day)
	self.Lease.Epoch = 2
	list := &storage.NodeList{Entries: []storage.NodeEntry{node("a", "", 90*day), node("c", "", 7*day), self},
		Leases: []storage.NodeLease{self.Lease}, Now: time.Now()}
	noteAbsences(list)
	list.Now = list.Now.Add(absentFor - time.Second)
	forgetExpired(list)
	if got, want := differences(list, self), "--retain is 30d here and 90d on node a, which has stopped"; !strings.HasPrefix(got, want) {
		t.Errorf("the differences are %q, want %q", got, want)
	}
	list.Now = list.Now.Add(time.Second)
	forgetExpired(list)
	if len(list.Entries) != 1 {
		t.Errorf("after a day, the registry has %v, want only the running node", list.Entries)
	}
}

func TestChurnKeepsTheRegistrySmallAndTheLongestPeriod(t *testing.T) {
	own := Limits{Retain: 30 * day}
	list := &storage.NodeList{Entries: []storage.NodeEntry{node("long", "", 90*day)}}
	for i := range 3 * maxAbsent {
		register(list, node(fmt.Sprint("pod-", i), "", own.Retain))
		forgetSurplus(list, own)
	}
	if n, retain := len(list.Entries), own.widenedBy(list.Entries).Retain; n != maxAbsent || retain != 90*day {
		t.Errorf("got %d entries and the retention %s, want %d and 90 days", n, retain, maxAbsent)
	}
}
