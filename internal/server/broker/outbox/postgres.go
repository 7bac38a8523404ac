package outbox

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/surehook/surehook/internal/core/storage/pgdsn"
	"github.com/surehook/surehook/internal/source"
)

var postgres = dialect{
	connect:      connectPostgres,
	schema:       postgresSchema,
	quote:        `"`,
	checks:       postgresChecks,
	identify:     `SELECT pg_postmaster_start_time(), current_database(), relnamespace, relname FROM pg_class WHERE oid = '{table}'::regclass`,
	event:        `event::text`,
	created:      `coalesce(created_at::text, '')`,
	key:          `id || ' ' || coalesce(created_at::text, '')`,
	now:          `now()::text`,
	placeholder:  func(position int) string { return "$" + strconv.Itoa(position) },
	selectByID:   `FROM %s`,
	deleteByID:   `DELETE FROM %s`,
	updateByID:   `UPDATE %s`,
	countRefused: countOldestRefused,
	rowLocks:     true,
}

func postgresColumn(name, condition string) string {
	return `EXISTS (SELECT FROM pg_attribute WHERE attrelid = '{table}'::regclass AND attname = '` + name + `' AND (` + condition + `))`
}

var postgresChecks = []check{
	{when: `pg_is_in_recovery()`, text: `the server is a read-only replica; put the primary in the source's URL`},
	{when: postgresColumn("id", `atttypid NOT IN ('bigint'::regtype, 'integer'::regtype)`), text: idRemedy},
	{when: `NOT ` + postgresColumn("id", `EXISTS (SELECT FROM pg_index WHERE indrelid = attrelid AND indisunique AND attnum = ANY(indkey))`), text: keyRemedy},
	{when: postgresColumn("event", `atttypid NOT IN ('text'::regtype, 'varchar'::regtype, 'json'::regtype, 'jsonb'::regtype)`),
		text: `the column event of {name} must have the type text`},
	{when: postgresColumn("error", `attnotnull OR atttypmod BETWEEN 0 AND 503`), text: errorRemedy},
	{when: postgresColumn("event", `atttypid = 'jsonb'::regtype`), warning: true,
		text: `the column event of {name} is jsonb, which reorders and rewrites the data; change its type to text`},
	{when: `NOT EXISTS (SELECT FROM pg_index WHERE indrelid = '{table}'::regclass AND indisvalid AND pg_get_indexdef(indexrelid) ~ '\(id\) WHERE \(error IS NULL\)')`,
		warning: true, text: indexRemedy},
	{when: `EXISTS (SELECT FROM pg_sequence s JOIN pg_depend d ON d.objid = s.seqrelid AND d.classid = 'pg_class'::regclass
		WHERE d.refobjid = '{table}'::regclass AND s.seqcache > 1)`, warning: true,
		text: `the sequence of {name} caches numbers, so an owner's events can lose their order; set its CACHE to 1`},
	{when: `EXISTS (SELECT FROM pg_class WHERE oid = '{table}'::regclass AND relpersistence = 'u')`, warning: true,
		text: `{name} is unlogged, so a crash of the database deletes its rows; run ALTER TABLE {table} SET LOGGED`},
}

// postgresSettings applies to one transaction, because a pooler shares sessions.
//
// A table that was analyzed while empty would be scanned and sorted for each batch. Row
// security must fail instead of hiding rows; see access. A SQL_ASCII database can hold bytes that are
// not UTF-8, and converting them would fail the whole batch. A commit need not be awaited,
// because a row that returns after a crash is only read again.
const postgresSettings = `SELECT set_config('enable_seqscan', 'off', true), set_config('enable_sort', 'off', true),
	set_config('enable_indexscan', 'on', true), set_config('jit', 'off', true), set_config('row_security', $3, true),
	set_config('TimeZone', 'UTC', true), set_config('DateStyle', 'ISO', true),
	set_config('client_encoding', CASE current_setting('server_encoding') WHEN 'SQL_ASCII' THEN 'SQL_ASCII' ELSE 'UTF8' END, true),
	set_config('synchronous_commit', 'off', true),
	set_config('statement_timeout', $1, true), set_config('lock_timeout', $2, true)`

// postgresLockTimeout is shorter than the default deadlock_timeout, so the application never loses a deadlock.
const postgresLockTimeout = 200 * time.Millisecond

type postgresConn struct {
	conn *pgconn.PgConn
	cfg  *source.OutboxTable

	comment string // starts each statement; see meet

	throughPolicies bool // row security applies to the role, and hid no row at policiesReadAt
	policiesReadAt  time.Time
}

func connectPostgres(ctx context.Context, o *source.OutboxTable) (connection, error) {
	pool, err := pgdsn.Parse(string(o.URL))
	if err != nil {
		return nil, fmt.Errorf("the URL %w", err)
	}
	config := &pool.ConnConfig.Config
	config.RuntimeParams["application_name"] = cmp.Or(config.RuntimeParams["application_name"], "surehook-outbox")
	if o.TLS != nil {
		config.TLSConfig = tlsFor(o.TLS, config.Host)
		for _, fallback := range config.Fallbacks {
			fallback.TLSConfig = tlsFor(o.TLS, fallback.Host)
		}
	}
	c := &postgresConn{cfg: o}
	if c.conn, err = pgconn.ConnectConfig(ctx, config); err != nil {
		return nil, c.explain(err)
	}
	return c, nil
}

func tlsFor(config *tls.Config, host string) *tls.Config {
	config = config.Clone()
	config.ServerName = cmp.Or(config.ServerName, host)
	return config
}

func (c *postgresConn) query(ctx context.Context, sql string, each func([][]byte)) error {
	return c.access(ctx, func() error {
		_, err := c.run(ctx, sql, nil, 0, each)
		return err
	})
}

func (c *postgresConn) change(ctx context.Context, sql string, args ...string) (affected int, err error) {
	err = c.access(ctx, func() (err error) {
		affected, err = c.run(ctx, sql, args, postgresLockTimeout, nil)
		return err
	})
	return affected, err
}

// run sends a whole transaction at once, so the server never waits for this process with a lock held.
// At SERIALIZABLE, which can be a role's default, even a read could abort the application's transactions.
func (c *postgresConn) run(ctx context.Context, sql string, args []string, lockTimeout time.Duration, each func([][]byte)) (affected int, err error) {
	const statement = 2 // its index in the batch
	var batch pgconn.Batch
	batch.ExecParams(c.comment+`BEGIN ISOLATION LEVEL READ COMMITTED`, nil, nil, nil, nil)
	batch.ExecParams(c.comment+postgresSettings, [][]byte{millis(serverTimeout), millis(lockTimeout), strconv.AppendBool(nil, c.throughPolicies)}, nil, nil, nil)
	params := make([][]byte, len(args))
	for i, arg := range args {
		params[i] = []byte(arg)
	}
	batch.ExecParams(c.comment+sql, params, nil, nil, nil)
	batch.ExecParams(c.comment+`COMMIT`, nil, nil, nil, nil)

	results := c.conn.ExecBatch(ctx, &batch)
	for i := 0; results.NextResult(); i++ {
		result := results.ResultReader()
		for result.NextRow() {
			if i == statement {
				each(result.Values())
			}
		}
		if tag, _ := result.Close(); i == statement { // results.Close returns the error
			affected = int(tag.RowsAffected())
		}
	}
	if err := results.Close(); err != nil {
		_ = c.conn.Exec(ctx, `ROLLBACK`).Close() // if this fails, so does the next statement
		return 0, c.explain(err)
	}
	return affected, nil
}

// exists uses the simple protocol, and only the settings that an empty result depends on.
func (c *postgresConn) exists(ctx context.Context, from string) (found bool, err error) {
	err = c.access(ctx, func() error {
		results, err := c.conn.Exec(ctx, fmt.Sprintf(`%sBEGIN ISOLATION LEVEL READ COMMITTED;SET LOCAL enable_sort=off;SET LOCAL enable_seqscan=off;`+
			`SET LOCAL jit=off;SET LOCAL row_security=%t;SET LOCAL statement_timeout=%s;SELECT %s;COMMIT`,
			c.comment, c.throughPolicies, millis(serverTimeout), from)).ReadAll()
		if err != nil {
			_ = c.conn.Exec(ctx, `ROLLBACK`).Close() // if this fails, so does the next statement
			return c.explain(err)
		}
		found = results[len(results)-2].CommandTag.RowsAffected() > 0
		return nil
	})
	return found, err
}

func millis(d time.Duration) []byte { return strconv.AppendInt(nil, d.Milliseconds(), 10) }

func (c *postgresConn) unchanged() bool { return false }

var utcZone = regexp.MustCompile(`(?i)^(Etc/)?(UTC|UCT|GMT|Universal|Zulu)$`)

func (c *postgresConn) assumesLocalTime() bool {
	return !utcZone.MatchString(c.conn.ParameterStatus("TimeZone"))
}

func (c *postgresConn) close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = c.conn.Close(ctx) // it closes the socket in any case
}

// postgresName quotes a table's name for a remedy if its case must be kept.
func postgresName(t source.Table) string {
	name := t.String()
	if name == strings.ToLower(name) {
		return name
	}
	return `"` + strings.ReplaceAll(name, ".", `"."`) + `"`
}

func (c *postgresConn) explain(err error) error {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return err
	}
	cause := refusedStatement{e}
	name := postgresName(c.cfg.Table)
	if strings.HasPrefix(e.Code, "23") || strings.HasPrefix(e.Code, "P0") { // a constraint, or RAISE in a trigger
		return violationError{cause}
	}
	switch e.Code {
	case "55P03", "40P01":
		return errLocked
	case "57014":
		return fmt.Errorf("%w; a migration or another transaction may hold a lock on the table", cause)
	case "42704", "08P01":
		if c.conn == nil && strings.Contains(e.Message, "parameter") {
			return source.WithReason(source.ReasonSetup, fmt.Errorf(
				"%w; remove it from the source's URL, because only an ORM knows it. To choose a schema, set the source's table", cause))
		}
	case "3D000":
		return missingDatabase(cause)
	case "42703":
		return missingColumn(c.cfg, cause)
	case "42P01", "3F000":
		return missingTable(c.cfg, cause)
	case "28000", "28P01":
		return source.WithReason(source.ReasonCredentials, fmt.Errorf("%w; correct the user and password in the source's URL, or the server's pg_hba.conf", cause))
	case "25006":
		return source.WithReason(source.ReasonSetup, fmt.Errorf("%w; connect to the primary, with default_transaction_read_only off", cause))
	case "42501":
		if cause.byRowSecurity() { // checkReader has a better remedy if the policies are the outbox table's
			return source.WithReason(source.ReasonPermission, fmt.Errorf(
				"%w; if a trigger uses that table, make its function SECURITY DEFINER, or give the source's role BYPASSRLS", cause))
		}
		return source.WithReason(source.ReasonPermission, fmt.Errorf(
			"%w; run GRANT SELECT, UPDATE, DELETE ON %s TO the source's role, which also needs CONNECT on the database and USAGE on the schema", cause, name))
	}
	return err
}
