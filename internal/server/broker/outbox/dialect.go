package outbox

import (
	"context"
	"errors"
	"time"

	"github.com/surehook/surehook/internal/source"
)

// statementTimeout limits a statement or a connection attempt. A server is asked to give up sooner.
const (
	statementTimeout = 30 * time.Second
	serverTimeout    = 25 * time.Second
)

// errLocked means that a statement gave up waiting for another transaction.
var errLocked = errors.New("another transaction holds a lock on it")

// errTooLarge means that a statement needs more memory than SQLite's driver has.
var errTooLarge = errors.New("a row is too large for Surehook's SQLite driver")

// violationError means that a constraint or a trigger has refused the change of some row.
type violationError struct{ error }

// connection runs each statement in a transaction of its own, at READ COMMITTED. Its
// errors contain no secret, and name a remedy if one is known.
type connection interface {
	// query calls each for every row. The values are text, and valid only during the call.
	query(ctx context.Context, sql string, each func(values [][]byte)) error
	// change returns the number of rows that a DELETE or UPDATE matched. It soon gives up
	// on a locked row, with errLocked.
	change(ctx context.Context, sql string, args ...string) (int, error)
	// exists reports whether a query from FROM on has a row, with as few bytes as it can.
	exists(ctx context.Context, from string) (bool, error)
	// meet reports whether it sees another reader's marker, and can renew this reader's.
	// It sees none if the database does not support markers.
	meet(ctx context.Context, m marker, announce bool) bool
	// withdraw keeps later statements from renewing the marker.
	withdraw(ctx context.Context)
	// unchanged reports whether a poll would certainly find what the last one found.
	unchanged() bool
	// assumesLocalTime reports whether the database takes a time without an offset for another zone than UTC.
	assumesLocalTime() bool
	close()
}

// dialect is what differs between the databases.
type dialect struct {
	connect func(context.Context, *source.OutboxTable) (connection, error)
	schema  string
	quote   string // around a name
	// checks find mistakes in the setup. Their SQL and texts can use {table}, {name} and {schema}.
	checks []check
	// findIndex, if set, returns the name of the index that a statement must force.
	findIndex string

	// identify returns a row that is the same for all connections to a table, by any address.
	identify string
	// instance, if set, returns a row that tells apart servers for which identify is the same.
	instance string

	// Expressions.
	event   string // as text
	created string // as text that does not depend on a session's settings
	key     string // as in row.key
	now     string // in the form and time zone of created, or NULL if the zone is unknown

	placeholder func(position int) string
	// The starts of statements. %s is the table, and id is not ambiguous in any.
	selectByID string
	deleteByID string
	updateByID string
	// countRefused reads at most %[2]d rows of the table %[1]s.
	countRefused string
	rowLocks     bool
	// maxMarked, if set, is the size of the largest event whose row is marked. Marking rewrites the row in memory.
	maxMarked int
}

var dialects = map[string]*dialect{source.Postgres: &postgres, source.MySQL: &mysql, source.SQLite: &sqlite}

// countOldestRefused is for a table whose index has no refused rows. They are normally its oldest.
const countOldestRefused = `SELECT count(error) FROM (SELECT error FROM %[1]s ORDER BY id LIMIT %[2]d) oldest`

func questionMark(int) string { return "?" }
