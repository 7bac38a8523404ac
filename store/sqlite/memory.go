package sqlite

import (
	"context"
	"errors"
	"fmt"
	"math/bits"

	"github.com/ncruces/go-sqlite3"
)

// maxConnectionMemory reserves only address space. A statement holds several copies of an event
// of up to 64 MiB, for which the driver's default of 256 MiB is not always enough.
const maxConnectionMemory = 512 << 20

func withMemoryLimit(ctx context.Context) context.Context {
	if bits.UintSize < 64 {
		return ctx // the address space is too small
	}
	return sqlite3.WithMaxMemory(ctx, maxConnectionMemory)
}

// errOutOfMemory has the code internal after wrap, because it is the fault of one job, and not of the store.
var errOutOfMemory = errors.New("the operation needs more memory than a SQLite connection may use")

// catchOutOfMemory runs f, and returns errOutOfMemory if the driver panics because a connection
// has reached its memory limit. Every use of a connection runs inside it. Other panics go on.
func catchOutOfMemory(f func() error) (err error) {
	defer func() {
		v := recover()
		if v == nil {
			return
		}
		if fmt.Sprint(v) != sqlite3.NOMEM.Error() { // the value's type is not exported
			panic(v)
		}
		err = errOutOfMemory
	}()
	return f()
}

// guard is catchOutOfMemory for a connection that stays in use. After the error, the caller must
// roll back. No statement of the caller may be running.
func (c *conn) guard(f func(c *conn) error) error {
	err := catchOutOfMemory(func() error { return f(c) })
	if errors.Is(err, errOutOfMemory) {
		c.dropStatements()
	}
	return err
}

// dropStatements finalizes the prepared statements, which frees the values that are bound to them.
func (c *conn) dropStatements() {
	for _, s := range c.stmts {
		closeStatement(s)
	}
	clear(c.stmts)
	clear(c.hots)
}

// closeStatement ignores the result, which repeats the statement's last error or panic.
func closeStatement(s *sqlite3.Stmt) { _ = catchOutOfMemory(s.Close) }
