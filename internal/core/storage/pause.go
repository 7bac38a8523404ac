package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// Pause is a pause of the whole installation. It is stored as JSON.
type Pause struct {
	Since  time.Time `json:"since"`
	By     string    `json:"by"`      // see surehook.AuditEntry.Actor
	ByName string    `json:"by_name"` // of that API key
	Reason string    `json:"reason"`
	// Restored is set in a store that was restored from a backup. Such a store also reads no source.
	Restored bool `json:"restored"`
}

// Pauser pauses and resumes the installation. Nodes find the pause in Holds.
type Pauser interface {
	// Pause records a pause by the audit entry's actor. It changes nothing if there is one already.
	Pause(ctx context.Context, reason string, a *surehook.AuditEntry) error
	// Resume ends the pause, and restarts the idle time of every pull session. It changes nothing if there is no pause.
	Resume(ctx context.Context, a *surehook.AuditEntry) error
	// OldestPending reads every pending delivery.
	OldestPending(ctx context.Context) ([]OldestPending, error)
}

// OldestPending has the earliest times among an endpoint's pending events that have the same retention period.
type OldestPending struct {
	Endpoint   int64
	EventsDays int // see surehook.Tenant
	OccurredAt time.Time
	StartedAt  time.Time // see Window.FromAcceptance
}
