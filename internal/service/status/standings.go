package status

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// maxStandings bounds how many viewers' answers are remembered.
const maxStandings = 1000

// standings remembers how endpoints stood a moment ago, for those who ask again and
// again: hundreds of open pages together have it counted as often as one.
type standings struct {
	store storage.Activity
	now   func() time.Time
	once  singleflight.Group

	mu     sync.Mutex
	latest map[surehook.Viewer]standingAt
}

type standingAt struct {
	storage.EndpointCounts
	at time.Time
}

// get counts anew unless an answer of that age is there.
func (s *standings) get(ctx context.Context, of surehook.Viewer, age time.Duration) (storage.EndpointCounts, error) {
	if age <= 0 {
		return s.store.CountEndpoints(ctx, of)
	}
	s.mu.Lock()
	l, ok := s.latest[of]
	s.mu.Unlock()
	if old := s.now().Sub(l.at); ok && old >= 0 && old < age {
		return l.EndpointCounts, nil
	}
	fresh, err, _ := s.once.Do(fmt.Sprintf("%q %q %t", of.Tenant, of.Partner, of.HideScheduled), func() (any, error) {
		at := s.now()
		st, err := s.store.CountEndpoints(context.WithoutCancel(ctx), of) // its caller's end must not fail the others
		if err == nil {
			s.keep(of, standingAt{st, at})
		}
		return st, err
	})
	return fresh.(storage.EndpointCounts), err
}

func (s *standings) keep(of surehook.Viewer, l standingAt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.latest == nil || len(s.latest) >= maxStandings {
		s.latest = make(map[surehook.Viewer]standingAt)
	}
	s.latest[of] = l
}
