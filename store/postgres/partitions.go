package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	daysAhead      = 3 // partitions that are there before their day
	partitionEvery = time.Hour
	partitionRetry = 10 * time.Minute // for changes that lock a partition
	dayMs          = 24 * 60 * 60 * 1000
)

// partitioned are the tables that have one partition a day.
var partitioned = []string{"events", "attempts"}

// partitionNames is a pattern for the names of their partitions.
const partitionNames = `(events|attempts)_[0-9]{8}`

// transferPartitions corrects the owner of the partitions that a node of 1.2 has created as its login,
// and repeats a transfer that failed at the start.
func (s *Store) transferPartitions(ctx context.Context) error {
	s.jobs.publications = s.warnOfPublications(ctx, s.jobs.publications)
	return wrap(transferObjects(ctx, namedSession(s.connConfig(), "surehook ownership"), s.opt.Schema, s.log))
}

// ensurePartitions makes the partitions of yesterday (clocks differ) and of the
// days to come. Each is made apart and then attached: that waits for no insert,
// and no insert waits for it.
func (s *Store) ensurePartitions(ctx context.Context) error {
	return s.change(ctx, func(ctx context.Context, tx pgx.Tx) error {
		now, err := s.now(ctx, tx)
		if err != nil {
			return err
		}
		today := now / dayMs
		missing, err := s.missingPartitions(ctx, tx, today-1, today+daysAhead)
		if err != nil || len(missing) == 0 {
			return err
		}
		// Two nodes would make the same ones.
		if _, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock($1)`, int64(migrateLock)); err != nil {
			return err
		}
		if missing, err = s.missingPartitions(ctx, tx, today-1, today+daysAhead); err != nil {
			return err
		}
		for _, p := range missing {
			if err := p.make(ctx, tx, s.schema); err != nil {
				return err
			}
		}
		return nil
	})
}

// partition is one day of a table.
type partition struct {
	table string
	day   int64 // since 1970
}

func (p partition) name() string {
	return p.table + "_" + time.UnixMilli(p.day*dayMs).UTC().Format("20060102")
}

// reclaim prepares an existing table of p to be attached again. Retention leaves such a table if it stops
// between detaching and dropping it, and its day is needed again once a clock that was ahead is corrected.
func (p partition) reclaim(ctx context.Context, tx pgx.Tx, schema string) error {
	name := schema + "." + p.name()
	var locked, halfway bool
	err := tx.QueryRow(ctx, `SELECT pg_try_advisory_xact_lock($2), EXISTS (SELECT FROM pg_inherits WHERE inhrelid = to_regclass($1) AND inhdetachpending)
		WHERE to_regclass($1) IS NOT NULL`, name, int64(dropLock)).Scan(&locked, &halfway)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil
	case err != nil:
		return err
	case !locked: // that node would drop the table with its new rows
		return unavailable("retention is removing a partition; try again", errDropping)
	case halfway:
		_, err = tx.Exec(ctx, fmt.Sprintf(`ALTER TABLE %s.%s DETACH PARTITION %s FINALIZE`, schema, p.table, name))
	}
	return err
}

func (p partition) make(ctx context.Context, tx pgx.Tx, schema string) error {
	if _, err := tx.Exec(ctx, inSchema(setSchemaRole, schema)); err != nil {
		return err
	}
	if err := p.reclaim(ctx, tx, schema); err != nil {
		return err
	}
	from, to := keyAt(p.day*dayMs), keyAt((p.day+1)*dayMs)
	storage := ""
	if p.table == "events" {
		storage = ` WITH (` + eventStorage + `)`
	}
	for _, sql := range []string{
		fmt.Sprintf(`CREATE TABLE IF NOT EXISTS %[1]s.%[2]s (LIKE %[1]s.%[3]s INCLUDING DEFAULTS INCLUDING CONSTRAINTS)`, schema, p.name(), p.table) + storage,
		fmt.Sprintf(`ALTER TABLE %s.%s ADD CONSTRAINT day CHECK (key >= %d AND key < %d)`, schema, p.name(), from, to), // spares the scan
		fmt.Sprintf(`ALTER TABLE %[1]s.%[3]s ATTACH PARTITION %[1]s.%[2]s FOR VALUES FROM (%[4]d) TO (%[5]d)`, schema, p.name(), p.table, from, to),
		fmt.Sprintf(`ALTER TABLE %s.%s DROP CONSTRAINT day`, schema, p.name()),
	} {
		if _, err := tx.Exec(ctx, sql); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) missingPartitions(ctx context.Context, tx pgx.Tx, from, to int64) ([]partition, error) {
	names, err := collect(ctx, tx, pgx.RowTo[string], `SELECT c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
		WHERE n.nspname = $1 AND c.relispartition AND c.oid NOT IN (SELECT inhrelid FROM pg_inherits WHERE inhdetachpending)`, s.opt.Schema)
	if err != nil {
		return nil, err
	}
	there := make(map[string]bool, len(names))
	for _, n := range names {
		there[n] = true
	}
	var out []partition
	for day := from; day <= to; day++ {
		for _, table := range partitioned {
			if p := (partition{table, day}); !there[p.name()] {
				out = append(out, p)
			}
		}
	}
	return out, nil
}
