package storage

import (
	"context"
	"slices"
	"time"
)

// NodeRegistry keeps the settings of a cluster's nodes, also after they have stopped.
type NodeRegistry interface {
	// ReadNodes returns the registry. Entries is empty if it is missing.
	ReadNodes(ctx context.Context) (*NodeList, error)
	// UpdateNodes locks the registry, and stores the entries as change leaves them. change
	// may run more than once. If it returns an error, nothing is stored.
	UpdateNodes(ctx context.Context, change func(*NodeList) error) error
}

// NodeList is a snapshot of the registry.
type NodeList struct {
	Entries []NodeEntry
	Leases  []NodeLease // those that have not expired
	Self    NodePlace   // of the caller; the lease is zero if it has expired
	Now     time.Time   // by the database's clock

	Damaged bool // the stored entries cannot be read
	// TookOver is set if the caller has ended a lease of its data directory at its start.
	// That was a crashed process, or a running one from which the directory was copied.
	TookOver bool
}

// NodeLease identifies a lease. An epoch alone can repeat after a restore.
type NodeLease struct {
	Epoch     int64 `json:"epoch"`
	StartedAt int64 `json:"started_at"`
}

// NodePlace is what the store knows about a node.
type NodePlace struct {
	Lease     NodeLease `json:"lease"`
	Name      string    `json:"name"`
	Directory string    `json:"directory,omitempty"` // the ID in its data directory, if it has one
}

// NodeEntry is one process's registration. Nodes of different releases rewrite each other's
// entries, so add keys to the maps instead of adding fields.
type NodeEntry struct {
	NodePlace
	Process string `json:"process"` // random
	// AbsentSince is when another node first found its lease gone. It is zero while it runs.
	AbsentSince time.Time `json:"absent_since,omitzero"`
	// Keys has the IDs of its master keys. The first encrypts.
	Keys []string `json:"keys"`
	// Settings has the values that should be the same on all nodes, as text, by the flag's name.
	Settings map[string]string `json:"settings,omitempty"`
	// Limits has the settings that delete data, as numbers. Zero means no limit. One that
	// Settings lacks is the store's own period, which the node repeats for earlier releases.
	Limits map[string]int64 `json:"limits,omitempty"`
	// Faulted has the keys of the endpoints that it cannot send to, in ascending order.
	Faulted []int64 `json:"faulted,omitempty"`
	// Decided has the keys of the endpoints at which it has recently made a decision without an attempt, in
	// ascending order. If an earlier release drops this field, the node writes it again within seconds.
	Decided []int64 `json:"decided,omitempty"`
	// Problems has the node's current problems. The node writes it again like Decided.
	Problems []NodeProblem `json:"problems,omitempty"`
}

// NodeProblem is a failure that needs the operator.
type NodeProblem struct {
	Code  string `json:"code"`
	Cause string `json:"cause"`
	// Partial is set if the problem's cause is a Partial error.
	Partial bool `json:"partial,omitempty"`
}

// EncryptionKey returns the ID of the master key with which the node encrypts, or "" if it is unknown.
func (e NodeEntry) EncryptionKey() string {
	if len(e.Keys) == 0 {
		return ""
	}
	return e.Keys[0]
}

// Runs reports whether an entry's node has a lease.
func (l *NodeList) Runs(e NodeEntry) bool { return slices.Contains(l.Leases, e.Lease) }

// Running returns the entries of the nodes that have a lease.
func (l *NodeList) Running() []NodeEntry {
	return slices.DeleteFunc(slices.Clone(l.Entries), func(e NodeEntry) bool { return !l.Runs(e) })
}
