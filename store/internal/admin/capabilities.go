package admin

import "github.com/surehook/surehook/internal/core/storage"

// Capabilities returns the capabilities that both stores implement with shared SQL.
func Capabilities(db DB) storage.Capabilities {
	return storage.Capabilities{
		Shortcuts: storage.Shortcuts{
			Config:   feed{db},
			Tenants:  Store{db},
			Payloads: messageLog{db},
			Types:    &typeCatalog{db: db},
		},
		Activity:      activity{db},
		Addressing:    addressing{db},
		Applications:  Applications{DB: db},
		MessageLog:    messageLog{db},
		Attempts:      Store{db},
		AuditLog:      auditPruner{db},
		RefusedEvents: refusedEventCounter{db},
		DeadLetters:   deadLetterScanner{db},
		Mail:          mailQueue{db},
		Pauser:        pauser{db},
		Priority:      priorityRetries{db},
		Profiles:      customProfiles{db},
		Recovery:      recovery{db},
		Routing:       routing{db},
		Schedule:      schedule{db},
		Sources:       eventSources{db},
		TenantAccess:  tenantAccess{db},
		TenantIndex:   tenantIndex{db},
		ExtraAttempts: true,

		EndpointBatches: endpointBatches{db},
		Subscriptions:   subscriptions{db},
		RecentDelays:    Store{db}.recentDelays,
		RecentTypes:     Store{db}.recentTypes,
	}
}
