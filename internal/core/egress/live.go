//go:build unix || windows

package egress

import "github.com/surehook/surehook/internal/core/system/socket"

// watch prepares the look that decides whether an idle connection is alive.
func (c *conn) watch() {
	c.peek = func(fd uintptr) { c.dead = socket.Readable(fd) }
}

// alive reports whether an idle connection can carry a request. Anything to
// read, be it the end, an alert or an answer to no question, says no.
func (c *conn) alive() bool {
	c.dead = true
	return c.raw != nil && c.raw.Control(c.peek) == nil && !c.dead
}
