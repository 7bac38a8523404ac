package postgres

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
)

// members describes the nodes, as the fields Nodes, Silent and Shared of storage.Lease do.
type members struct {
	nodes  []int64
	silent map[int64][]int64
	shared bool

	abstaining []int64 // see storage.Cluster
}

// equal compares the delivering nodes.
func (m members) equal(l storage.Lease) bool {
	return slices.Equal(m.nodes, l.Nodes) && maps.EqualFunc(m.silent, l.Silent, slices.Equal)
}

// silentAfter is the time without a renewal after which a node counts as silent.
// Other nodes notice at their next renewal, which is after three missed ones on average.
func (s *Store) silentAfter() time.Duration { return s.renewEvery() * 5 / 2 }

// readMembers lists the nodes during the renewal of the lease old.
func (s *Store) readMembers(ctx context.Context, tx pgx.Tx, old storage.Lease) (members, error) {
	var m members
	var silent []int64
	var epoch int64
	var delivers, abstains, overdue bool
	err := s.adminTx(ctx, tx).Query(`SELECT epoch, delivers, abstains, coalesce(silent_at <= ms, false) FROM surehook.nodes, surehook.clock() ms
		WHERE expires_at > ms ORDER BY epoch`, nil, []any{&epoch, &delivers, &abstains, &overdue}, func() {
		if epoch != old.Epoch {
			m.shared = true
		}
		if !delivers {
			return
		}
		m.nodes = append(m.nodes, epoch)
		if abstains {
			m.abstaining = append(m.abstaining, epoch)
		}
		if overdue {
			silent = append(silent, epoch)
		}
	})
	if err != nil {
		return members{}, err
	}
	if !old.Lasts(time.Now(), old.Length-s.silentAfter()) {
		// This node was silent itself, so the others must learn that it is back. It does not
		// judge them yet: after an outage of the database, they are about to renew too.
		return m, s.announceNodes(ctx, tx)
	}
	if len(silent) == 0 {
		return m, nil
	}
	m.silent, err = s.heldEndpoints(ctx, tx, silent)
	return m, err
}

// heldEndpoints returns, for each epoch, the sorted keys of the endpoints whose deliveries it holds.
func (s *Store) heldEndpoints(ctx context.Context, tx pgx.Tx, epochs []int64) (map[int64][]int64, error) {
	held := make(map[int64][]int64, len(epochs))
	for _, epoch := range epochs {
		held[epoch] = nil
	}
	var epoch, endpoint int64
	err := s.adminTx(ctx, tx).Query(`SELECT DISTINCT owner, endpoint_key FROM surehook.pending WHERE owner = ANY($1) ORDER BY 1, 2`,
		[]any{epochs}, []any{&epoch, &endpoint}, func() {
			held[epoch] = append(held[epoch], endpoint)
		})
	return held, err
}
