package storage

import "fmt"

// KeptError is the cause of the Conflict with which a built-in store refuses an outbox event
// whose ID another event has taken. The store has kept the event under a new ID.
type KeptError struct {
	ID          string
	DeadLetters int
}

func (e *KeptError) Error() string {
	return fmt.Sprintf("it is kept as %s, with %d dead letters", e.ID, e.DeadLetters)
}
