package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// A store's rows can be copied into another cluster without the counters that they came from:
// logical replication leaves out sequences, and no copy takes transaction IDs along.
// A node repairs both before it joins. ADR 0031 describes the design.

// sequence is a sequence of the schema, with the values of it that stored rows have.
type sequence struct {
	name      string
	increment int
	highest   string // an expression
}

var (
	outboxIDs  = sequence{name: "outbox_id_seq", increment: 1, highest: `(SELECT max(id) FROM surehook.outbox)`}
	versionIDs = sequence{name: "schema_versions_id_seq", increment: 1, highest: `(SELECT max(id) FROM surehook.schema_versions)`}

	sequences = []sequence{
		outboxIDs,
		versionIDs,
		{name: "mail_notices_id_seq", increment: 1, highest: `(SELECT max(id) FROM surehook.mail_notices)`},
		{name: "epochs", increment: 1, highest: `(SELECT max(epoch) FROM surehook.nodes)`},
		{name: "ids", increment: idBlock, highest: `greatest((SELECT max(id) FROM surehook.pending), (SELECT max(pending_id) FROM surehook.dead_letters))`},
	}
)

// whereBehind ends a query that has a row if the sequence could repeat a stored value.
func (q sequence) whereBehind() string {
	return fmt.Sprintf(` FROM surehook.%s WHERE last_value + is_called::int * %d <= %s`, q.name, q.increment, q.highest)
}

func (q sequence) isBehind() string { return `EXISTS (SELECT` + q.whereBehind() + `)` }

// advance returns a statement that moves the sequence past the stored values, and never back.
func (q sequence) advance() string {
	return fmt.Sprintf(`SELECT setval('surehook.%s', %s)`, q.name, q.highest) + q.whereBehind()
}

const (
	copyLock = reserveLock + 1 // held by the node that repairs a copy

	// foreignXID selects outbox rows from another cluster: a statement sees the row, but not its
	// transaction. A row with a lower ID needs no repair, because every new snapshot sees it.
	foreignXID = `NOT pg_visible_in_snapshot(xid, (SELECT pg_current_snapshot()))`

	// foreignSnapshot selects endpoints from another cluster that would miss new events: their
	// snapshots claim to see new transactions, and their creation times do not say otherwise.
	foreignSnapshot = `made_at >= (SELECT surehook.clock()) AND pg_snapshot_xmax(made_in) > pg_snapshot_xmax(pg_current_snapshot())`

	// freezeOutbox gives copied rows the transaction ID that every snapshot sees. From then on only
	// created_at keeps endpoints away, so it moves past those that are due to get the event.
	freezeOutbox = `UPDATE surehook.outbox b SET xid = '2', created_at = coalesce((SELECT max(e.made_at) + 1 FROM surehook.endpoints e
		WHERE e.made_at >= b.created_at AND NOT pg_visible_in_snapshot(b.xid, e.made_in)), b.created_at) WHERE ` + foreignXID

	// clearSnapshots sets a snapshot that sees no transaction.
	clearSnapshots = `UPDATE surehook.endpoints SET made_in = '1:1:' WHERE ` + foreignSnapshot

	// reorderOutbox advances the outbox's sequence with the statement %s. Events that were enqueued
	// after the copy, with IDs below the copied ones, then move to the end in their order.
	reorderOutbox = `DO $$ DECLARE last_id bigint; last_time bigint; later bigint[]; event bigint; BEGIN
		SELECT max(id), max(created_at) INTO last_id, last_time FROM surehook.outbox
			WHERE id > (SELECT last_value FROM surehook.outbox_id_seq) OR ` + foreignXID + `;
		later := ARRAY(SELECT id FROM surehook.outbox WHERE created_at > last_time ORDER BY id);
		PERFORM FROM (%s) advanced;
		IF later[1] < last_id THEN
			FOREACH event IN ARRAY later LOOP
				UPDATE surehook.outbox SET id = DEFAULT WHERE id = event;
			END LOOP;
		END IF;
	END $$`
)

var errCopied = unavailable("the database is a copy that has not been repaired yet", nil)

// checkCopy returns errCopied if repairCopy has work to do.
func (s *Store) checkCopy(ctx context.Context, tx pgx.Tx) error {
	signs := []string{`EXISTS (SELECT FROM surehook.outbox WHERE ` + foreignXID + `)`, `EXISTS (SELECT FROM surehook.endpoints WHERE ` + foreignSnapshot + `)`}
	for _, q := range sequences {
		signs = append(signs, q.isBehind())
	}
	sql := `SELECT ` + strings.Join(signs, ` OR `)
	var copied bool
	if err := tx.QueryRow(ctx, s.q(sql), pgx.QueryExecModeExec).Scan(&copied); err != nil {
		return err
	}
	if copied {
		return errCopied
	}
	return nil
}

// repairCopy has no time limit: an outbox that takes longer would keep every node from starting.
func (s *Store) repairCopy() error {
	s.log.Warn("the database was copied from another cluster; repairing its sequences and its outbox")
	statements := []string{
		fmt.Sprintf(`SELECT pg_advisory_xact_lock(%d)`, int64(copyLock)),
		`SET LOCAL lock_timeout = '10s'`,
		// An open transaction of the application may have taken a low ID.
		`DO $$ BEGIN IF ` + outboxIDs.isBehind() + ` THEN LOCK TABLE surehook.outbox IN EXCLUSIVE MODE; END IF; END $$`,
		fmt.Sprintf(reorderOutbox, outboxIDs.advance()),
		freezeOutbox,
		clearSnapshots,
	}
	for _, q := range sequences {
		statements = append(statements, q.advance())
	}
	return s.maintain(s.ctx, s.q(strings.Join(statements, `; `)))
}

// warnOfPublications logs the publications that include the daily partitions, unless they
// are the known ones. Logical replication does not create tables on a subscriber.
func (s *Store) warnOfPublications(ctx context.Context, known []string) []string {
	found, err := list(ctx, s, pgx.RowTo[string], `SELECT DISTINCT pubname::text FROM pg_catalog.pg_publication_tables
		WHERE schemaname = $1 AND (tablename::text = ANY($2) OR tablename ~ $3) ORDER BY 1`, s.opt.Schema, partitioned, "^"+partitionNames+"$")
	if err != nil {
		return known // the role may not ask, or the store's other work logs the cause
	}
	if len(found) == 0 {
		return nil
	}
	if !slices.Equal(found, known) {
		s.log.Warn("a publication includes Surehook's daily partitions; a subscriber that lacks the next one stops replicating all tables; "+
			"leave Surehook's schema out of the publication, or see \"Logical replication\" in the manual", "publications", found)
	}
	return found
}
