package admin

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// This file puts the events that the restored store has accepted behind those that are carried over.

type ownerName struct{ tenant, owner string }

// makeRoom renumbers the events that the target has accepted since the restore. They follow the source's
// events of their owner, whose sequence numbers they have taken. A republished one gets its first number back.
func (ec *eventCopier) makeRoom(ctx context.Context) error {
	owned := map[ownerName][]int64{}
	first := map[ownerName]int64{}
	for _, e := range ec.newer {
		if owner := (ownerName{e.Tenant, e.Owner}); e.Sequence != 0 {
			owned[owner] = append(owned[owner], e.Key)
			first[owner] = min(cmp.Or(first[owner], e.Sequence), e.Sequence)
		}
	}
	for owner, keys := range owned {
		last, err := readValue(ctx, ec.source.DB, func(tx Tx) (int64, error) {
			return scalar[int64](tx, "owner", `SELECT coalesce(max(last), 0) FROM surehook.owners WHERE tenant = $1 AND owner = $2`, owner.tenant, owner.owner)
		})
		if shift := last - first[owner] + 1; err == nil && shift > 0 {
			err = ec.write(ctx, func(tx Tx) error { return shiftSequence(tx, owner, keys, shift) })
		}
		if err != nil {
			return err
		}
	}
	for _, r := range ec.republished {
		shift := r.original.Sequence - r.again.Sequence
		if shift == 0 || r.original.Sequence == 0 || r.again.Sequence == 0 || r.original.Owner != r.again.Owner {
			continue
		}
		if err := ec.write(ctx, func(tx Tx) error {
			return shiftSequence(tx, ownerName{r.again.Tenant, r.again.Owner}, []int64{r.again.Key}, shift)
		}); err != nil {
			return err
		}
	}
	return nil
}

// shiftSequence changes the sequence numbers of some of an owner's events.
func shiftSequence(tx Tx, owner ownerName, events []int64, by int64) error {
	if _, err := tx.Exec(`UPDATE surehook.events SET sequence = sequence + $2 WHERE key = ANY($1::bigint[])`, events, by); err != nil {
		return err
	}
	if _, err := tx.Exec(`UPDATE surehook.pending SET sequence = sequence + $2 WHERE event_key = ANY($1::bigint[]) AND sequence <> 0`, events, by); err != nil {
		return err
	}
	// Another row may now be the first of its sequence, so all become due. Claims take only the first.
	endpoints, err := queryKeys(tx, `SELECT DISTINCT endpoint_key FROM surehook.pending WHERE event_key = ANY($1::bigint[]) AND order_key <> 0 ORDER BY 1`, events)
	if err != nil {
		return err
	}
	now, err := tx.Now()
	if err != nil {
		return err
	}
	for _, endpoint := range endpoints {
		if err := tx.ReleaseParked(endpoint, now); err != nil {
			return err
		}
	}
	last, err := scalar[int64](tx, "event", `SELECT max(sequence) FROM surehook.events WHERE key = ANY($1::bigint[])`, events)
	if err != nil {
		return err
	}
	return raiseSequence(tx, owner, last)
}

// raiseSequence makes sure that an owner's next event gets a number above last.
func raiseSequence(tx Tx, owner ownerName, last int64) error {
	_, err := tx.Exec(`INSERT INTO surehook.owners (tenant, owner, last) VALUES ($1, $2, $3)
		ON CONFLICT (tenant, owner) DO UPDATE SET last = $3 WHERE owners.last < $3`, owner.tenant, owner.owner, last)
	return err
}

// queueNewerLast follows the copying. An inbox returns its deliveries in the order in which they became due.
func (ec *eventCopier) queueNewerLast(ctx context.Context) error {
	for batch := range slices.Chunk(keysOf(ec.newer, eventKey), carryPage) {
		err := ec.write(ctx, func(tx Tx) error {
			now, err := tx.Now()
			if err != nil {
				return err
			}
			_, err = tx.Exec(`UPDATE surehook.pending SET due = $2, inbox = NULL, number = NULL
				WHERE event_key = ANY($1::bigint[]) AND (number IS NOT NULL OR due < $2)`, batch, now.Add(time.Millisecond))
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
