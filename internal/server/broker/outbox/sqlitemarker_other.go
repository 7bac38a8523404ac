//go:build !linux

package outbox

import "context"

// meet has no markers without Linux's locks of open files. Rows that vanish still show a rival.
func (c *sqliteConn) meet(context.Context, marker, bool) bool { return false }
