package outbox

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook/internal/source"
)

var sqlite = dialect{
	connect:      connectSQLite,
	schema:       sqliteSchema,
	quote:        "`", // in double quotes, an unknown name could be taken for a string
	checks:       sqliteChecks,
	identify:     `SELECT file, lower('{name}') FROM pragma_database_list WHERE name = 'main'`,
	event:        `event`,
	created:      sqliteCreated,
	key:          `id || ' ' || ` + sqliteCreated,
	now:          `strftime('%Y-%m-%d %H:%M:%f', 'now')`,
	placeholder:  questionMark,
	selectByID:   `FROM %s`,
	deleteByID:   `DELETE FROM %s`,
	updateByID:   `UPDATE %s`,
	countRefused: countOldestRefused,
	maxMarked:    batchBytes,
}

// sqliteCreated leaves out a value that is far too long for a time, because any column can hold anything.
const sqliteCreated = `CASE WHEN octet_length(created_at) <= 1000 THEN CAST(created_at AS text) ELSE '' END`

var sqliteChecks = []check{
	{when: `NOT EXISTS (SELECT 1 FROM pragma_table_info('{name}') WHERE lower(name) = 'id' AND upper(type) = 'INTEGER' AND pk)`,
		text: `the column id of {name} must be INTEGER PRIMARY KEY AUTOINCREMENT; create the table with the SQL from "surehook outbox schema sqlite"`},
	{when: `EXISTS (SELECT 1 FROM pragma_table_info('{name}') WHERE lower(name) = 'error' AND "notnull")`, text: errorRemedy},
	{when: `NOT EXISTS (SELECT 1 FROM pragma_index_list('{name}') WHERE partial)`, warning: true, text: indexRemedy},
}

// sqliteConn opens an application's file as it is: it never creates the file, or changes
// its permissions or journal mode.
//
// It closes the file while nothing changes. An open connection would keep the write-ahead
// log after the application has stopped, and that log would corrupt a restored file.
type sqliteConn struct {
	file *sqliteFile
	conn *sqlite3.Conn // nil while the file is closed
	cfg  *source.OutboxTable

	directory *os.File // holds the marker; nil until there is one
}

func connectSQLite(_ context.Context, o *source.OutboxTable) (connection, error) {
	file, err := findSQLiteFile(o.Address)
	if err != nil {
		return nil, err
	}
	return &sqliteConn{file: file, cfg: o}, nil
}

// Without a write-ahead log, a writer that waits for one reader locks out all others. So a
// statement waits only briefly, and pauses for longer than SQLite's own retries are apart.
const (
	sqliteBusyTimeout = 50 * time.Millisecond
	sqliteBusyPause   = 150 * time.Millisecond
)

func (c *sqliteConn) query(ctx context.Context, sql string, each func([][]byte)) error {
	return c.run(ctx, sql, each, nil)
}

func (c *sqliteConn) run(ctx context.Context, sql string, each func([][]byte), args []string) error {
	for started := time.Now(); ; {
		err := c.attempt(ctx, sql, each, args)
		if !errors.Is(err, sqlite3.BUSY) || time.Since(started) > serverTimeout {
			return c.explain(err)
		}
		select {
		case <-ctx.Done():
			return errLocked
		case <-time.After(sqliteBusyPause):
		}
	}
}

// attempt has returned no row and changed nothing if its error is BUSY.
func (c *sqliteConn) attempt(ctx context.Context, sql string, each func([][]byte), args []string) (err error) {
	defer c.recoverDriver(&err)
	if err := c.file.verify(); err != nil {
		return err
	}
	if c.conn == nil {
		if err := c.open(); err != nil {
			c.closeFile()
			return err
		}
	}
	defer c.conn.SetInterrupt(c.conn.SetInterrupt(ctx))
	return c.step(sql, each, args)
}

// recoverDriver turns the driver's panic at its memory limit into an error. SQLite has rolled the statement back.
func (c *sqliteConn) recoverDriver(err *error) {
	recovered := recover()
	if recovered == nil {
		return
	}
	*err = fmt.Errorf("the SQLite driver failed: %v", recovered)
	if strings.Contains((*err).Error(), "out of memory") {
		*err = errTooLarge
	}
	c.closeFile()
}

func (c *sqliteConn) open() (err error) {
	if c.conn, err = sqlite3.OpenFlags(c.file.path, sqlite3.OPEN_READWRITE); err != nil {
		return err
	}
	defer c.file.copyModeToLog() // the first read creates the log
	if err := c.conn.BusyTimeout(sqliteBusyTimeout); err != nil {
		return err
	}
	// Each spill of the cache would wait for the readers again.
	return c.conn.Exec(`PRAGMA cache_spill = off; SELECT 1 FROM sqlite_schema LIMIT 1`)
}

func (c *sqliteConn) step(sql string, each func([][]byte), args []string) (err error) {
	statement, _, err := c.conn.Prepare(sql)
	if err != nil {
		return err
	}
	defer func() { _ = statement.Close() }() // it repeats the error of Err
	for i, arg := range args {
		if err := statement.BindText(i+1, arg); err != nil {
			return err
		}
	}
	values := make([][]byte, statement.ColumnCount())
	for statement.Step() {
		for i := range values {
			values[i] = append(values[i][:0], statement.ColumnRawText(i)...)
		}
		each(values)
	}
	return statement.Err()
}

func (c *sqliteConn) change(ctx context.Context, sql string, args ...string) (int, error) {
	if err := c.run(ctx, sql, nil, args); err != nil {
		return 0, err
	}
	return int(c.conn.Changes()), nil
}

func (c *sqliteConn) unchanged() bool {
	if !c.file.quiet() {
		return false
	}
	c.closeFile()
	return true
}

func (c *sqliteConn) exists(ctx context.Context, from string) (found bool, err error) {
	err = c.query(ctx, `SELECT 1 `+from, func([][]byte) { found = true })
	return found, err
}

func (c *sqliteConn) withdraw(context.Context) {} // the marker expires

func (c *sqliteConn) assumesLocalTime() bool { return false }

func (c *sqliteConn) close() {
	c.closeFile()
	_ = c.directory.Close() // it may be nil, and was only read
	c.directory = nil
}

func (c *sqliteConn) closeFile() {
	_ = c.conn.Close() // no statement or transaction is open
	c.conn = nil
}

func (c *sqliteConn) explain(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, sqlite3.BUSY):
		return errLocked
	case errors.Is(err, sqlite3.READONLY), errors.Is(err, sqlite3.CANTOPEN):
		return c.file.notWritable(err)
	case errors.Is(err, sqlite3.NOTADB):
		return source.WithReason(source.ReasonSetup, fmt.Errorf("%s is not an unencrypted SQLite database; correct the source's URL", c.file.path))
	case errors.Is(err, sqlite3.CONSTRAINT):
		return violationError{err}
	case strings.Contains(err.Error(), "no such column"):
		return missingColumn(c.cfg, err)
	case strings.Contains(err.Error(), "no such table"):
		return missingTable(c.cfg, err)
	}
	return err
}
