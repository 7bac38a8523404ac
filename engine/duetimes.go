package engine

import (
	"time"
)

// storeNow returns the time by the clock that decides what is due. On PostgreSQL, that is the database's.
func (e *Engine) storeNow() time.Time { return e.caps.Now(e.now) }
