package admin

import "github.com/surehook/surehook/internal/core/storage"

// Shared has the methods of storage.Store that both stores implement with the same SQL.
// A store embeds it, and adds the others.
type Shared struct {
	Store
	activity
	addressing
	Applications
	attemptFeed
	auditPruner
	Backlog
	Cancellations
	CarryOver
	customProfiles
	deadLetterScanner
	Deletion
	DueTimes
	endpointBatches
	eventSources
	feed
	mailQueue
	messageLog
	pauser
	PayloadExpiry
	priorityRetries
	recovery
	refusedEventCounter
	routing
	schedule
	subscriptions
	tenantAccess
	tenantIndex
	*typeCatalog
	storage.Usage
}

// NewShared returns the parts that need only a database. The store must set those with
// exported names, which also need some of its own SQL.
func NewShared(db DB) Shared {
	return Shared{
		Store:               Store{db},
		activity:            activity{db},
		addressing:          addressing{db},
		Applications:        Applications{DB: db},
		attemptFeed:         attemptFeed{db},
		auditPruner:         auditPruner{db},
		customProfiles:      customProfiles{db},
		deadLetterScanner:   deadLetterScanner{db},
		endpointBatches:     endpointBatches{db},
		eventSources:        eventSources{db},
		feed:                feed{db},
		mailQueue:           mailQueue{db},
		messageLog:          messageLog{db},
		pauser:              pauser{db},
		priorityRetries:     priorityRetries{db},
		recovery:            recovery{db},
		refusedEventCounter: refusedEventCounter{db},
		routing:             routing{db},
		schedule:            schedule{db},
		subscriptions:       subscriptions{db},
		tenantAccess:        tenantAccess{db},
		tenantIndex:         tenantIndex{db},
		typeCatalog:         &typeCatalog{db: db},
	}
}
