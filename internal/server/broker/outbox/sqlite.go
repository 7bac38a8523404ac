package outbox

import (
	"context"
	"errors"
	"fmt"
	"strings"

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
	created:      `coalesce(CAST(created_at AS text), '')`,
	key:          `id || ' ' || coalesce(CAST(created_at AS text), '')`,
	now:          `strftime('%Y-%m-%d %H:%M:%f', 'now')`,
	placeholder:  questionMark,
	selectByID:   `FROM %s`,
	deleteByID:   `DELETE FROM %s`,
	updateByID:   `UPDATE %s`,
	countRefused: countOldestRefused,
}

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
	cfg  *source.Outbox
}

func connectSQLite(_ context.Context, o *source.Outbox) (connection, error) {
	file, err := findSQLiteFile(o.Address)
	if err != nil {
		return nil, err
	}
	return &sqliteConn{file: file, cfg: o}, nil
}

func (c *sqliteConn) query(ctx context.Context, sql string, each func([][]byte), args ...string) error {
	if err := c.file.verify(); err != nil {
		return err
	}
	if c.conn == nil {
		conn, err := sqlite3.OpenFlags(c.file.path, sqlite3.OPEN_READWRITE)
		if err != nil {
			return c.explain(err)
		}
		c.conn = conn
		defer c.file.copyModeToLog() // the first statement creates the log
	}
	if err := c.conn.BusyTimeout(serverTimeout); err != nil {
		return c.explain(err)
	}
	defer c.conn.SetInterrupt(c.conn.SetInterrupt(ctx))
	return c.explain(c.step(sql, each, args))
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
	if err := c.query(ctx, sql, nil, args...); err != nil {
		return 0, err
	}
	return int(c.conn.Changes()), nil
}

func (c *sqliteConn) unchanged() bool {
	if !c.file.quiet() {
		return false
	}
	c.close()
	return true
}

func (c *sqliteConn) close() {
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
	case strings.Contains(err.Error(), "no such table"), strings.Contains(err.Error(), "no such column"):
		return missingTable(c.cfg, err)
	}
	return err
}
