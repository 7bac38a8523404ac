package storage

import (
	"context"
	"time"
)

// ReservedFor is how long a request with an Idempotency-Key may be in progress. The
// longest request is a test delivery, which takes up to a minute.
const ReservedFor = 2 * time.Minute

// SavedResponses stores the responses to requests with an Idempotency-Key. The caller encrypts them.
type SavedResponses interface {
	// ReserveRequest reserves a key for a new request, and returns a nil requestHash. If another request
	// has used the key within a day, it returns that request's hash and response, which is empty while
	// it is in progress. It takes over a reservation that is older than ReservedFor.
	ReserveRequest(ctx context.Context, scope, key string, hash []byte) (requestHash, response []byte, err error)
	// SaveResponse keeps the first response to a reserved key for a day.
	SaveResponse(ctx context.Context, scope, key string, requestHash, response []byte) error
	// ReleaseRequest deletes a reservation that has no response.
	ReleaseRequest(ctx context.Context, scope, key string) error
}
