package sqlite

import (
	"path/filepath"

	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/background"
	"github.com/surehook/surehook/store/internal/admin"
)

var _ storage.Store = (*Store)(nil)

func (s *Store) newShared() admin.Shared {
	db := adminDB{s}
	shared := admin.NewShared(db)
	shared.Backlog = admin.Backlog{DB: db, Held: heldSQL}
	shared.Cancellations = admin.Cancellations{DB: db, Write: s.writeDeletion}
	shared.Deletion = admin.Deletion{DB: db, Write: s.writeDeletion}
	shared.DueTimes = admin.DueTimes{DB: db, RecordedAt: `x.created_at + x.duration_us / 1000`}
	shared.PayloadExpiry = admin.PayloadExpiry{DB: db, End: payloadEndSQL, Ends: payloadEndsSQL}
	shared.Usage = admin.NewUsage(db, usageSQL, &s.ends)
	shared.CarryOver = admin.CarryOver{DB: db, Identity: storeIdentity, Store: s, Cancellations: shared.Cancellations, Deletion: shared.Deletion}
	return shared
}

// Credentials implements storage.Runtime.
func (s *Store) Credentials() *credential.Store {
	return &credential.Store{Vault: &s.vault, SealExisting: s.sealExisting}
}

// Jobs implements storage.Runtime.
func (s *Store) Jobs() *background.Runner { return s.jobs }

// Cluster implements storage.Optional. A file belongs to one process.
func (s *Store) Cluster() storage.Cluster { return nil }

// NodeRegistry implements storage.Optional.
func (s *Store) NodeRegistry() storage.NodeRegistry { return nil }

// Monitor implements storage.Optional.
func (s *Store) Monitor() storage.Monitor { return s }

// Timestamps implements storage.Optional.
func (s *Store) Timestamps() storage.Timestamps { return timestamps{s} }

// FreeDisk implements storage.Optional.
func (s *Store) FreeDisk() (bytes int64, known bool) { return diskFree(filepath.Dir(s.path)) }
