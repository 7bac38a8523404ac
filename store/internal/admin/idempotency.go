package admin

import (
	"context"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

const (
	rememberFor = 24 * time.Hour
	expireBatch = 64 // expired rows deleted per insert, so that they never accumulate

	// putResponse needs a condition under which the existing row i is replaced.
	// A row with an empty answer is a reservation.
	putResponse = `INSERT INTO surehook.idempotency AS i (scope, name, request_hash, answer, created_at) VALUES ($1, $2, $3, $4, $5)
		ON CONFLICT (scope, name) DO UPDATE SET request_hash = $3, answer = $4, created_at = $5 WHERE `
)

// ReserveRequest claims an idempotency key. If it is taken, it returns what is stored for it.
func (s Store) ReserveRequest(ctx context.Context, scope, key string, hash []byte) (requestHash, response []byte, err error) {
	err = s.db.Write(ctx, func(tx Tx) error {
		requestHash, response = nil, nil
		now, err := tx.Now()
		if err != nil {
			return err
		}
		n, err := tx.Exec(putResponse+`i.created_at <= $6 OR length(i.answer) = 0 AND i.created_at <= $7`,
			scope, key, orEmpty(hash), []byte{}, now, now.Add(-rememberFor), now.Add(-storage.ReservedFor))
		if err != nil || n == 1 {
			return err
		}
		err = tx.Query(`SELECT request_hash, answer FROM surehook.idempotency WHERE scope = $1 AND name = $2`,
			[]any{scope, key}, []any{&requestHash, &response}, func() {
				requestHash, response = orEmpty(requestHash), orEmpty(response)
			})
		if err == nil && requestHash == nil { // released between the two statements
			return ErrRetry
		}
		return err
	})
	return requestHash, response, err
}

// ReleaseRequest releases an idempotency key that has no response.
func (s Store) ReleaseRequest(ctx context.Context, scope, key string) error {
	return exec(ctx, s.db, `DELETE FROM surehook.idempotency WHERE scope = $1 AND name = $2 AND length(answer) = 0`, scope, key)
}

// SaveResponse stores the response for an idempotency key, and deletes some expired keys.
func (s Store) SaveResponse(ctx context.Context, scope, key string, requestHash, response []byte) error {
	return s.db.Write(ctx, func(tx Tx) error {
		now, err := tx.Now()
		if err != nil {
			return err
		}
		cutoff := now.Add(-rememberFor)
		if _, err := tx.Exec(putResponse+`length(i.answer) = 0 OR i.created_at <= $6`,
			scope, key, orEmpty(requestHash), orEmpty(response), now, cutoff); err != nil {
			return err
		}
		return tx.DeleteExpired(`idempotency`, `scope, name`, `created_at`, cutoff, expireBatch)
	})
}
