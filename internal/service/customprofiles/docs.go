package customprofiles

import (
	"context"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// recentDefaultAge is how long a change on another node takes to reach RecentDefaultProfile.
const recentDefaultAge = 5 * time.Second

// recentProfile caches the default profile.
type recentProfile struct {
	mu      sync.Mutex // held while the store is read
	profile profiles.Profile
	readAt  time.Time // zero if nothing is cached
}

// ForgetDefault empties the cache of RecentDefaultProfile, after a profile changed on this node.
func (s *Service) ForgetDefault() {
	r := &s.defaultProfile
	r.mu.Lock()
	defer r.mu.Unlock()
	r.readAt = time.Time{}
}

// RecentDefaultProfile is DefaultProfile from a cache, for anonymous requests, which must not
// each cause a query.
func (s *Service) RecentDefaultProfile(ctx context.Context) (profiles.Profile, error) {
	r := &s.defaultProfile
	r.mu.Lock()
	defer r.mu.Unlock()
	now := s.now()
	if age := now.Sub(r.readAt); age >= 0 && age < recentDefaultAge {
		return r.profile, nil
	}
	// A reader who leaves must not fail the read that others wait for.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	current, err := s.DefaultProfile(ctx)
	if err != nil {
		return profiles.Profile{}, err
	}
	r.profile = current
	r.readAt = now
	return current, nil
}

// ExampleRequest returns a request for documentation, and the fake secret that signed it. It
// takes the profile, the envelope and the method from like. It needs no permission, and does
// not use the store.
func (s *Service) ExampleRequest(like *surehook.Endpoint, eventType string, data []byte) (*surehook.SentRequest, string, error) {
	return s.parts.ExampleRequest(like, eventType, data)
}
