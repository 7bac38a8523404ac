package postgres

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
)

// registrySetting holds the registry as JSON. A setting needs no migration, so the
// registry also works in a restored backup of an earlier release.
const registrySetting = "nodes"

// nodeRegistry implements storage.NodeRegistry.
type nodeRegistry struct{ s *Store }

func (r nodeRegistry) ReadNodes(ctx context.Context) (list *storage.NodeList, err error) {
	err = r.s.read(ctx, func(tx pgx.Tx) error {
		list, err = r.load(r.s.adminTx(ctx, tx))
		return err
	})
	return list, err
}

func (r nodeRegistry) UpdateNodes(ctx context.Context, change func(*storage.NodeList) error) error {
	return adminDB(r).Write(ctx, func(tx admin.Tx) error {
		if err := tx.Lock("node registry"); err != nil {
			return err
		}
		list, err := r.load(tx)
		if err != nil {
			return err
		}
		if err := change(list); err != nil {
			return err
		}
		text, err := json.Marshal(list.Entries)
		if err != nil {
			return err
		}
		_, err = tx.Exec(`INSERT INTO surehook.settings (name, value) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = $2`, registrySetting, text)
		return err
	})
}

func (r nodeRegistry) load(tx admin.Tx) (*storage.NodeList, error) {
	list := &storage.NodeList{Self: storage.NodePlace{Name: r.s.opt.Name, Directory: directoryOf(r.s.place)}, TookOver: r.s.tookOver}
	var text []byte
	err := tx.Query(`SELECT surehook.clock(), (SELECT value FROM surehook.settings WHERE name = $1)`,
		[]any{registrySetting}, []any{&list.Now, &text}, func() {})
	if err != nil {
		return nil, err
	}
	if len(text) > 0 && json.Unmarshal(text, &list.Entries) != nil {
		list.Entries = nil
		list.Damaged = true
	}
	own := r.s.Lease().Epoch
	var lease storage.NodeLease
	err = tx.Query(`SELECT epoch, started_at FROM surehook.nodes WHERE expires_at > $1`,
		[]any{list.Now}, []any{&lease.Epoch, &lease.StartedAt}, func() {
			list.Leases = append(list.Leases, lease)
			if lease.Epoch == own {
				list.Self.Lease = lease
			}
		})
	return list, err
}

// directoryOf leaves out the host, because a container can get a new host name and keep its volume.
func directoryOf(place string) string {
	_, id, _ := strings.Cut(place, " ")
	return id
}
