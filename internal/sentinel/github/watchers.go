package github

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
)

// splitSubject splits github:OWNER/REPO#7 into OWNER/REPO and #7. The name is empty for
// a subject of another source.
func splitSubject(subject string) (name, rest string) {
	const scheme = "github:"
	if !strings.HasPrefix(surehook.FoldSubject(subject), scheme) {
		return "", ""
	}
	name, _, _ = strings.Cut(subject[len(scheme):], "#")
	return name, subject[len(scheme)+len(name):]
}

// audience returns a test of whether a scope receives the repositories' events.
func (r *Repositories) audience(ctx context.Context) (func(tenant, partner string) bool, error) {
	var ownPartner string
	if r.tenant != "" {
		tenant, err := engineparts.Of(r.engine).Store.Tenant(ctx, r.tenant)
		if err == nil {
			ownPartner = tenant.Partner
		} else if surehook.CodeOf(err) != surehook.NotFound {
			return nil, err
		}
	}
	return func(tenant, partner string) bool {
		if tenant != "" {
			return tenant == r.tenant
		}
		return partner == "" || partner == ownPartner
	}, nil
}

// watchers lists the live sentinels that receive the events of a repository and name it.
// It reads all sentinels, so it is only for rare changes.
func (r *Repositories) watchers(ctx context.Context, name string) ([]*surehook.Endpoint, error) {
	receives, err := r.audience(ctx)
	if err != nil {
		return nil, err
	}
	names := func(c surehook.Clause) bool {
		own, _ := splitSubject(c.Subject)
		return strings.EqualFold(own, name)
	}
	var found []*surehook.Endpoint
	for page := (surehook.Page{Limit: 1000}); ; {
		endpoints, err := engineparts.Of(r.engine).Store.ListEndpoints(ctx, surehook.EndpointFilter{Kind: surehook.SentinelsOnly}, page)
		if err != nil {
			return nil, err
		}
		for _, ep := range endpoints {
			page.Cursor = ep.Key
			if ep.Sentinel.EndedAt.IsZero() && receives(ep.Tenant, ep.Partner) && slices.ContainsFunc(ep.Sentinel.Match, names) {
				found = append(found, ep)
			}
		}
		if len(endpoints) < page.Limit {
			return found, nil
		}
	}
}

// watchedPulls lists the pull requests of a repository that a sentinel names.
func (r *Repositories) watchedPulls(ctx context.Context, repo Repository) ([]int, error) {
	if r == nil {
		return nil, nil
	}
	if taken, err := r.NameHeldByAnother(ctx, repo); taken || err != nil {
		return nil, err
	}
	name := repo.FullName
	endpoints, err := r.watchers(ctx, name)
	var numbers []int
	for _, ep := range endpoints {
		for _, c := range ep.Sentinel.Match {
			own, rest := splitSubject(c.Subject)
			if number, _ := strconv.Atoi(strings.TrimPrefix(rest, "#")); number > 0 && strings.EqualFold(own, name) {
				numbers = append(numbers, number)
			}
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers), err
}

// renaming moves sentinels from one repository name to another.
type renaming struct {
	from, to      string
	createdBefore *time.Time // nil selects all sentinels
	problem       string     // their new lastError
}

func (n renaming) apply(s *surehook.Sentinel) {
	s.Match = slices.Clone(s.Match)
	for i, c := range s.Match {
		if name, rest := splitSubject(c.Subject); strings.EqualFold(name, n.from) {
			s.Match[i].Subject = "github:" + n.to + rest
		}
	}
	s.LastError = n.problem
	switch {
	case !s.Status.Matches():
	case n.problem == "":
		s.Status = surehook.SentinelActive
	default:
		s.Status = surehook.SentinelError
	}
}

const renameAction = "sentinel.rename"

func (r *Repositories) rename(ctx context.Context, n renaming) error {
	endpoints, err := r.watchers(ctx, n.from)
	if err != nil {
		return err
	}
	for _, ep := range endpoints {
		if n.createdBefore != nil && !ep.CreatedAt.Before(*n.createdBefore) {
			continue
		}
		_, err := r.engine.ChangeSentinel(ctx, ep.ID, func(s *surehook.Sentinel) error {
			n.apply(s)
			return nil
		}, renameAction, engine.Actor{})
		// A subject that becomes too long cannot match an event under either name.
		if code := surehook.CodeOf(err); err != nil && code != surehook.NotFound && code != surehook.InvalidRequest {
			return err
		}
	}
	return nil
}

// Rewatch moves one sentinel to a repository's new name, and replaces its provider's handle
// in the same transaction. It reports false if the sentinel no longer has a watch.
func (r *Repositories) Rewatch(ctx context.Context, id, from, to string, newHandle func(old string) string) (bool, error) {
	errEnded := errors.New("the sentinel has ended")
	_, err := r.engine.ChangeSentinel(ctx, id, func(s *surehook.Sentinel) error {
		if s.Watch == "" {
			return errEnded
		}
		renaming{from: from, to: to}.apply(s)
		s.Watch = newHandle(s.Watch)
		return nil
	}, renameAction, engine.Actor{})
	if errors.Is(err, errEnded) || surehook.CodeOf(err) == surehook.NotFound {
		return false, nil
	}
	return err == nil, err
}
