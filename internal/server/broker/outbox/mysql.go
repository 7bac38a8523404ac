package outbox

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"strings"

	driver "github.com/go-sql-driver/mysql"

	"github.com/surehook/surehook/internal/source"
)

// Without FORCE INDEX, a small table is scanned, and the scan waits for uncommitted inserts.
var mysql = dialect{
	connect:      connectMySQL,
	schema:       mysqlSchema,
	quote:        "`",
	checks:       mysqlChecks,
	findIndex:    mysqlIndex + ` LIMIT 1`,
	identify:     `SELECT @@hostname, @@server_id, @@datadir, coalesce(nullif('{schema}', ''), database()), '{name}'`,
	instance:     `SELECT uuid_short() >> 32, right(uuid(), 12)`, // about its start time, and its network card
	event:        `event`,
	created:      `coalesce(CAST(created_at AS char), '')`,
	key:          `concat(id, ' ', coalesce(CAST(created_at AS char), ''))`,
	now:          `NULL`, // created_at has the time zone of its writer
	placeholder:  questionMark,
	selectByID:   `FROM %s FORCE INDEX (PRIMARY)`,
	deleteByID:   `DELETE o FROM %s o FORCE INDEX (PRIMARY)`,
	updateByID:   `UPDATE %s FORCE INDEX (PRIMARY)`,
	countRefused: `SELECT count(*) FROM (SELECT 1 FROM %[1]s WHERE error IS NOT NULL LIMIT %[2]d) refused`,
	rowLocks:     true,
}

const (
	mysqlTable = `table_schema = coalesce(nullif('{schema}', ''), database()) AND table_name = '{name}'`
	mysqlIndex = `SELECT index_name FROM information_schema.statistics WHERE ` + mysqlTable + ` AND column_name = 'error' AND seq_in_index = 1`
)

func mysqlColumn(name, condition string) string {
	return `EXISTS (SELECT 1 FROM information_schema.columns WHERE ` + mysqlTable + ` AND column_name = '` + name + `' AND (` + condition + `))`
}

var mysqlChecks = []check{
	// An administrator could write to a replica nevertheless, and break its replication.
	{when: `CAST(@@global.read_only AS char) NOT IN ('0', 'OFF')`, text: `the server is a read-only replica; put the primary in the source's URL`},
	{when: `@@global.log_bin AND @@session.binlog_format = 'STATEMENT'`,
		text: `binlog_format is STATEMENT, which refuses deletes at READ COMMITTED; set it to ROW or MIXED`},
	{when: `NOT EXISTS (SELECT 1 FROM information_schema.tables WHERE ` + mysqlTable + ` AND engine = 'InnoDB')`,
		text: `{name} is not an InnoDB table, and MyISAM and similar engines keep the rows of a transaction that rolls back; run ALTER TABLE {table} ENGINE=InnoDB`},
	{when: mysqlColumn("id", `data_type NOT IN ('bigint', 'int')`), text: idRemedy},
	{when: mysqlColumn("id", `column_key <> 'PRI'`), text: keyRemedy},
	{when: mysqlColumn("error", `is_nullable = 'NO' OR character_maximum_length < 500`), text: errorRemedy},
	{when: mysqlColumn("event", `data_type NOT IN ('longtext', 'mediumtext', 'longblob') OR character_set_name <> 'utf8mb4'`), warning: true,
		text: `the column event of {name} can cut or rewrite events; run ALTER TABLE {table} MODIFY event longtext CHARACTER SET utf8mb4 NOT NULL`},
	{when: `NOT EXISTS (` + mysqlIndex + `)`, warning: true, text: indexRemedy},
}

// mysqlSession overrides the server's defaults. At REPEATABLE READ, a DELETE would block the
// application's inserts. At READ UNCOMMITTED, a read would return rows that then roll back.
var mysqlSession = []string{
	`SET NAMES utf8mb4`,
	`SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED`,
	fmt.Sprintf(`SET autocommit = 1, sql_mode = '', sql_safe_updates = 0, time_zone = '+00:00', innodb_lock_wait_timeout = 1, lock_wait_timeout = %.0f`,
		serverTimeout.Seconds()),
}

// mysqlConn keeps one session. A pool would replace it without the checks, as after a failover.
type mysqlConn struct {
	db   *sql.DB
	conn *sql.Conn
	cfg  *source.OutboxTable
}

func connectMySQL(ctx context.Context, o *source.OutboxTable) (connection, error) {
	connector, err := driver.NewConnector(mysqlConfig(o))
	if err != nil {
		return nil, err
	}
	c := &mysqlConn{db: sql.OpenDB(connector), cfg: o}
	if c.conn, err = c.db.Conn(ctx); err != nil {
		_ = c.db.Close() // it has no connection
		return nil, c.explain(err)
	}
	for _, statement := range mysqlSession {
		if _, err := c.change(ctx, statement); err != nil {
			c.close()
			return nil, err
		}
	}
	return c, nil
}

func mysqlConfig(o *source.OutboxTable) *driver.Config {
	config := driver.NewConfig()
	config.Net = "tcp"
	if strings.HasPrefix(o.Address, "/") {
		config.Net = "unix"
	}
	config.Addr = o.Address
	config.User = o.User
	config.Passwd = string(o.Password)
	config.DBName = o.Name
	config.InterpolateParams = true
	config.ClientFoundRows = true
	config.Logger = &driver.NopLogger{}
	host, _, _ := net.SplitHostPort(o.Address) // a socket has none
	switch {
	case o.SSLMode == source.SSLVerifyCA:
		config.TLS = verifyingChain(o.TLS, host)
	case o.TLS != nil:
		config.TLS = tlsFor(o.TLS, host)
	case o.SSLMode == source.SSLVerifyIdentity:
		config.TLS = &tls.Config{MinVersion: tls.VersionTLS12, ServerName: host}
	case o.SSLMode == source.SSLRequired:
		config.TLSConfig = "skip-verify"
	case o.SSLMode == source.SSLPreferred && config.Net == "tcp":
		config.TLSConfig = "preferred"
	}
	return config
}

// verifyingChain checks who has signed the server's certificate, but not its name, which the
// certificates that MySQL generates lack. A server_name in the source's tls is still checked.
func verifyingChain(given *tls.Config, host string) *tls.Config {
	given = cmp.Or(given, &tls.Config{MinVersion: tls.VersionTLS12})
	config := tlsFor(given, host)
	config.InsecureSkipVerify = true //nolint:gosec // VerifyConnection replaces the default check
	config.VerifyConnection = func(state tls.ConnectionState) error {
		options := x509.VerifyOptions{Roots: given.RootCAs, DNSName: given.ServerName, Intermediates: x509.NewCertPool()}
		for _, certificate := range state.PeerCertificates[1:] { // a client always gets at least one
			options.Intermediates.AddCert(certificate)
		}
		if _, err := state.PeerCertificates[0].Verify(options); err != nil {
			return fmt.Errorf("%w; the source's tls.ca_file must have the authority that signed the server's certificate", err)
		}
		return nil
	}
	return config
}

func (c *mysqlConn) query(ctx context.Context, statement string, each func([][]byte)) error {
	rows, err := c.conn.QueryContext(ctx, statement)
	if err != nil {
		return c.explain(err)
	}
	defer func() { _ = rows.Close() }() // Err has reported its error
	columns, err := rows.Columns()
	if err != nil {
		return c.explain(err)
	}
	values := make([][]byte, len(columns))
	targets := make([]any, len(columns))
	for i := range values {
		targets[i] = (*sql.RawBytes)(&values[i])
	}
	for rows.Next() {
		if err := rows.Scan(targets...); err != nil {
			return c.explain(err)
		}
		each(values)
	}
	return c.explain(rows.Err())
}

func (c *mysqlConn) change(ctx context.Context, statement string, args ...string) (int, error) {
	result, err := c.conn.ExecContext(ctx, statement, anys(args)...)
	if err != nil {
		return 0, c.explain(err)
	}
	n, err := result.RowsAffected()
	return int(n), err
}

func anys(args []string) []any {
	out := make([]any, len(args))
	for i, arg := range args {
		out[i] = arg
	}
	return out
}

func (c *mysqlConn) exists(ctx context.Context, from string) (found bool, err error) {
	err = c.query(ctx, `SELECT 1 `+from, func([][]byte) { found = true })
	return found, err
}

func (c *mysqlConn) unchanged() bool { return false }

func (c *mysqlConn) assumesLocalTime() bool { return true }

func (c *mysqlConn) close() {
	// Nothing is uncommitted, so a failure loses nothing.
	_ = c.conn.Close()
	_ = c.db.Close()
}

func (c *mysqlConn) explain(err error) error {
	e, ok := errors.AsType[*driver.MySQLError](err)
	if !ok {
		return err
	}
	cause := errors.New(e.Message)
	switch e.Number {
	case 1205, 1213: // a lock wait's timeout, a deadlock
		return errLocked
	case 1217, 1451, 1644, 3819, 4025: // a foreign key, SIGNAL in a trigger, or a CHECK
		return violationError{cause}
	case 1049:
		return missingDatabase(cause)
	case 1054:
		return missingColumn(c.cfg, cause)
	case 1146:
		return missingTable(c.cfg, cause)
	case 1045, 1130, 1698: // the login or its host is refused
		return source.WithReason(source.ReasonCredentials, fmt.Errorf("%w; correct the user and password in the source's URL", cause))
	case 1044, 1142, 1143: // no right to the database, table or column
		return source.WithReason(source.ReasonPermission, fmt.Errorf(
			`%w; create the table with the SQL from "surehook outbox schema mysql" if it is missing, and run GRANT SELECT, UPDATE, DELETE ON %s TO the source's user`, cause, c.cfg.Table))
	case 1290, 1792, 1836: // the server or the session is read-only
		return source.WithReason(source.ReasonSetup, fmt.Errorf("%w; put the primary in the source's URL", cause))
	}
	return err
}
