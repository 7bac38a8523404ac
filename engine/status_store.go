package engine

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// How long a failure is reported if no write of its kind follows it.
const (
	failureLife  = time.Minute     // it may have been one broken connection
	diskFullLife = 5 * time.Minute // a full disk stays full
)

// watchedStore notes the results of the writes on the delivery path. It keeps the kinds of
// write apart, because one may succeed while another fails.
type watchedStore struct {
	storage.Store
	now func() time.Time

	append, record, claim lastWrite
	partial               partialFailures
}

func (s *watchedStore) Append(ctx context.Context, r storage.AppendRequest) ([]storage.Appended, error) {
	appended, err := s.Store.Append(ctx, r)
	s.append.note(err, s.now)
	for i := range r.Items {
		itemErr := err
		if err == nil {
			itemErr = appended[i].Err
		}
		if s.partial.concerns(itemErr) {
			s.partial.note(writeTarget{write: "storing events", tenant: r.Items[i].Event.Tenant}, itemErr, s.now())
		}
		if err != nil {
			break // one call is one failure
		}
	}
	return appended, err
}

func (s *watchedStore) Record(ctx context.Context, r storage.RecordRequest) (storage.Recorded, error) {
	recorded, err := s.Store.Record(ctx, r)
	s.record.note(err, s.now)
	if len(r.Outcomes) == 1 && s.partial.concerns(err) { // the recorder splits a batch that fails
		s.partial.note(writeTarget{write: "recording attempts", key: r.Outcomes[0].Delivery.ID}, err, s.now())
	}
	return recorded, err
}

func (s *watchedStore) Claim(ctx context.Context, r storage.ClaimRequest) ([]storage.Claim, error) {
	claims, err := s.Store.Claim(ctx, r)
	s.claim.note(err, s.now)
	if s.partial.concerns(err) {
		s.partial.note(writeTarget{write: claiming, key: r.Endpoint}, err, s.now())
	}
	return claims, err
}

// Step notes only a success, because Record follows a failure.
func (s *watchedStore) Step(ctx context.Context, steps []storage.Step) ([]storage.StepResult, error) {
	results, err := s.Store.Step(ctx, steps)
	if err == nil {
		s.record.note(nil, s.now)
	}
	return results, err
}

func (s *watchedStore) failure() error {
	var other error
	for _, write := range []*lastWrite{&s.append, &s.record, &s.claim} {
		err := write.failure(s.now())
		if storage.IsDiskFull(err) {
			return err
		}
		if err != nil && (other == nil || storage.IsPartial(other)) { // a failure for all tenants comes first
			other = err
		}
	}
	if other != nil {
		return other
	}
	return s.partial.failure(s.now())
}

// lastWrite holds the failure of the latest write of one kind, or nil.
type lastWrite struct{ atomic.Pointer[writeFailure] }

type writeFailure struct {
	err   error
	until time.Time
}

func (w *lastWrite) note(err error, now func() time.Time) {
	switch {
	case err == nil:
		if w.Load() != nil { // a load is cheaper than a store
			w.Store(nil)
		}
	case storage.IsDiskFull(err):
		w.Store(&writeFailure{err: err, until: now().Add(diskFullLife)})
	case surehook.CodeOf(err) == surehook.Unavailable:
		w.Store(&writeFailure{err: err, until: now().Add(failureLife)})
	}
}

func (w *lastWrite) failure(now time.Time) error {
	f := w.Load()
	if f == nil || now.After(f.until) {
		return nil
	}
	return f.err
}
