package sqlite

import (
	"context"
	"path/filepath"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
)

// Tombstone implements surehook.Endpoints.
func (s *Store) Tombstone(ctx context.Context, key int64) (*surehook.Endpoint, error) {
	if storage.AnswerProbe(ctx, s.capabilities) {
		return nil, notFound("endpoint")
	}
	return admin.Tombstone(ctx, adminDB{s}, key)
}

func (s *Store) capabilities() storage.BuiltIn {
	c := admin.Capabilities(adminDB{s})
	c.Backlog = admin.Backlog{DB: adminDB{s}, Held: heldSQL}
	c.BulkReplay = s.replayInBulk
	c.Cancellations = admin.Cancellations{DB: adminDB{s}, Write: s.writeDeletion}
	c.Claimer = s
	c.Credentials = &credential.Store{Vault: &s.vault, SealExisting: s.sealExisting}
	c.Deletion = admin.Deletion{DB: adminDB{s}, Write: s.writeDeletion}
	c.DueTimes = admin.DueTimes{DB: adminDB{s}, RecordedAt: `x.created_at + x.duration_us / 1000`}
	c.EventTenants = s.eventTenants
	c.FreeDisk = func() (int64, bool) { return diskFree(filepath.Dir(s.path)) }
	c.Jobs = s.jobs
	c.MessageLog = s.MessageLog()
	c.Monitor = s
	c.Timestamps = timestamps{s}
	c.PayloadExpiry = admin.PayloadExpiry{DB: adminDB{s}, End: payloadEndSQL, Ends: payloadEndsSQL}
	c.Stepper = stepper{s}
	c.Usage = admin.NewUsage(adminDB{s}, usageSQL)
	c.CarryOver = admin.CarryOver{DB: adminDB{s}, Identity: storeIdentity, Store: s, Cancellations: c.Cancellations, Deletion: c.Deletion}
	return storage.BuiltIn{Store: s, Capabilities: c}
}
