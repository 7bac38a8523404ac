package postgres

import (
	"slices"

	"github.com/surehook/surehook/store/internal/row"
)

// An append creates its missing owners, then locks all its owners, and only then takes event IDs.
// Every release does so in the same order. One upsert for both steps would lock an owner before
// it creates the next, and deadlock with a node that has created that one.
const (
	createOwnersSQL = `INSERT INTO surehook.owners (tenant, owner, last) SELECT tenant, owner, 0 FROM unnest($1::text[], $2::text[]) x(tenant, owner)
		ORDER BY tenant, owner ON CONFLICT DO NOTHING`

	fromLockedOwners = ` FROM (SELECT * FROM unnest($1::text[], $2::text[]) x(tenant, owner) ORDER BY tenant, owner) x
		CROSS JOIN LATERAL (SELECT * FROM surehook.owners WHERE tenant = x.tenant AND owner = x.owner FOR UPDATE) w`
)

// ownerLists returns the batch's owners as two columns.
func (b *appendBatch) ownerLists() (tenants, owners []string) {
	tenants = make([]string, len(b.owners))
	owners = make([]string, len(b.owners))
	for i, o := range b.owners {
		tenants[i] = o[0]
		owners[i] = o[1]
	}
	return tenants, owners
}

// sequencing is the part of a direct append's statement that gives events their sequences.
type sequencing struct {
	params    int
	condition string // continues that of directGuard
	tables    string // precede the inserts
	sequence  string // the value of an event's or a pending row's column
	result    string // continues the final SELECT
}

var unsequenced = sequencing{sequence: `sequence`}

// sequenced is the sequencing of a batch with owners. Its parameters, which follow the first n, are the results
// of ownerLists and placeEvents. repeats is an array of the low bits of the events that are left out.
//
// An earlier statement must lock the owners, so that this one's snapshot and time follow the commit of
// their previous holder. If an owner has events in the outbox, the batch is left to appendIn.
func sequenced(n int, repeats string) sequencing {
	// storedUpTo counts the new events up to a place. width_bucket counts a sorted array's elements up to a value.
	storedUpTo := func(place string) string {
		return `(` + place + ` - width_bucket(` + place + `, (SELECT places FROM skipped)))`
	}
	tables := `skipped AS MATERIALIZED (
		SELECT ARRAY(SELECT place FROM unnest($5::bigint[]) WITH ORDINALITY x(low, place) WHERE low = ANY(` + repeats + `) ORDER BY place) AS places FROM t
	), advanced AS (
		INSERT INTO surehook.owners AS w (tenant, owner, last)
		SELECT tenant, owner, ` + storedUpTo(`stop`) + ` - ` + storedUpTo(`start`) + `
		FROM (SELECT unnest($1::text[]) AS tenant, unnest($2::text[]) AS owner, unnest($3::bigint[]) AS start, unnest($4::bigint[]) AS stop FROM t) x
		ON CONFLICT (tenant, owner) DO UPDATE SET last = w.last + excluded.last RETURNING tenant, owner, last
	), numbers AS MATERIALIZED (
		SELECT place, last - ` + storedUpTo(`stop`) + ` + ` + storedUpTo(`place`) + ` AS number
		FROM (SELECT last, stop, generate_series(start + 1, stop) AS place
			FROM (SELECT unnest(ARRAY(SELECT last FROM advanced ORDER BY tenant COLLATE "C", owner COLLATE "C")) AS last,
				unnest($3::bigint[]) AS start, unnest($4::bigint[]) AS stop FROM t) x) y
	), `
	return sequencing{
		params:    5,
		condition: ` AND NOT EXISTS (` + shiftParams(ownersInOutboxSQL, n) + `)`,
		tables:    shiftParams(tables, n),
		sequence:  `(ARRAY(SELECT number FROM numbers ORDER BY place))[sequence]`,
		result:    ` UNION ALL SELECT 0, NULL, place, number, NULL FROM numbers`,
	}
}

// placeEvents lists the low bits of the events that need a sequence, by owner and then in the batch's
// order. An event's place in that list, from 1, is its provisional sequence. Each owner has the places
// after its start, up to and including its stop.
func (b *appendBatch) placeEvents() (starts, stops, lows []int64) {
	byOwner := make([][]*ref, len(b.owners))
	for i := range b.refs {
		r := &b.refs[i]
		if r.needsNoKey() {
			continue
		}
		e := r.item.Event
		if n, found := slices.BinarySearchFunc(b.owners, [2]string{e.Tenant, row.SequenceOwner(e)}, compareOwners); found {
			byOwner[n] = append(byOwner[n], r)
		}
	}
	for _, refs := range byOwner {
		starts = append(starts, int64(len(lows)))
		for _, r := range refs {
			lows = append(lows, r.low&keyMask)
			r.sequence = int64(len(lows))
		}
		stops = append(stops, int64(len(lows)))
	}
	return starts, stops, lows
}

// compareOwners compares bytes, like the collation "C".
func compareOwners(x, y [2]string) int { return slices.Compare(x[:], y[:]) }

// applySequences replaces the provisional sequences of placeEvents.
func (b *appendBatch) applySequences(byPlace []int64) {
	for i := range b.refs {
		if r := &b.refs[i]; r.sequence != 0 {
			r.sequence = byPlace[r.sequence]
		}
	}
}
