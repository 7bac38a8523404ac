package engine

// StoreFailure returns why the latest events, claims or results could not be stored. It returns
// nil if they were stored, or if the failure was minutes ago. A store can fail in this way
// and still pass its health check, which needs no new disk space.
func (e *Engine) StoreFailure() error { return e.watched.failure() }
