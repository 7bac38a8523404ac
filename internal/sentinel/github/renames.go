package github

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/sentinel"
)

// Repositories keeps sentinels on a repository when its name changes. It stores the name of
// each repository ID, and rewrites the sentinels' subjects when it observes another name.
// Both providers report a repository here before they publish its events.
//
// A change is recorded last, so the next observation completes one that was interrupted.
// A nil *Repositories follows nothing.
type Repositories struct {
	engine *engine.Engine
	tenant string
}

// NewRepositories follows the repositories whose events belong to a tenant, or to the platform for "".
func NewRepositories(e *engine.Engine, tenant string) *Repositories {
	return &Repositories{engine: e, tenant: tenant}
}

// Observation is a repository as a webhook or an API response describes it.
type Observation struct {
	Repository Repository
	FormerName string // optional: a name that it had before
	Current    bool   // it comes from the API, so it cannot be outdated
}

const maxFormerNames = 16

// record is what is stored for a repository ID.
type record struct {
	Name    string    `json:"name"`
	Updated time.Time `json:"updated"`          // GitHub's updated_at when Name was recorded
	Former  []string  `json:"former,omitempty"` // in lower case
	Deleted bool      `json:"deleted,omitempty"`
}

// supersedes reports whether an observation predates the recorded name, as a late or
// repeated webhook can.
func (rec *record) supersedes(o Observation) bool {
	updated := o.Repository.UpdatedAt
	switch {
	case o.Current, !slices.Contains(rec.Former, strings.ToLower(o.Repository.FullName)):
		return false
	case strings.EqualFold(o.FormerName, rec.Name): // renamed back, perhaps within a second
		return updated.Before(rec.Updated)
	}
	return !updated.After(rec.Updated)
}

func (rec *record) addFormer(name string) {
	rec.Former = append(rec.Former, strings.ToLower(name))
	rec.Former = rec.Former[max(0, len(rec.Former)-maxFormerNames):]
}

// recordKey names a repository's setting. IDs are unique only within a host.
func (r *Repositories) recordKey(repo Repository) string {
	host := sentinel.PublicGitHub
	if u, err := url.Parse(repo.url()); err == nil {
		host = u.Host
	}
	return fmt.Sprintf("github_repositories/%s/%s/%d", r.tenant, host, repo.ID)
}

// holderKey names the setting with the recordKey of the last repository that had a name.
func (r *Repositories) holderKey(name string) string {
	return "github_names/" + r.tenant + "/" + strings.ToLower(name)
}

// load leaves value unchanged if the setting does not exist.
func (r *Repositories) load(ctx context.Context, key string, value any) error {
	stored, err := engineparts.Of(r.engine).Store.Setting(ctx, key)
	if surehook.CodeOf(err) == surehook.NotFound {
		return nil
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(stored, value)
}

func (r *Repositories) save(ctx context.Context, key string, value any) error {
	stored, err := json.Marshal(value)
	if err == nil {
		_, err = engineparts.Of(r.engine).Store.PutSetting(ctx, key, stored, true)
	}
	return err
}

// holder returns the last repository that had a name. The key is empty if there was none.
func (r *Repositories) holder(ctx context.Context, name string) (key string, rec record, err error) {
	if err = r.load(ctx, r.holderKey(name), &key); err == nil && key != "" {
		err = r.load(ctx, key, &rec)
	}
	return key, rec, err
}

// Observe moves the sentinels of a repository whose name has changed, and returns its current name.
func (r *Repositories) Observe(ctx context.Context, o Observation) (string, error) {
	name := o.Repository.FullName
	if r == nil || o.Repository.ID == 0 {
		return name, nil
	}
	key := r.recordKey(o.Repository)
	var rec record
	if err := r.load(ctx, key, &rec); err != nil {
		return "", err
	}
	renamed := !strings.EqualFold(rec.Name, name)
	if renamed && rec.supersedes(o) {
		return rec.Name, nil
	}
	formerNames, err := r.formerNames(ctx, o, rec)
	if err != nil {
		return "", err
	}
	if !renamed && len(formerNames) == 0 {
		return name, nil
	}
	if err := r.claim(ctx, o.Repository); err != nil {
		return "", err
	}
	for _, former := range formerNames {
		if err := r.rename(ctx, renaming{from: former, to: name}); err != nil {
			return "", err
		}
		if err := r.save(ctx, r.holderKey(former), key); err != nil {
			return "", err
		}
		rec.addFormer(former)
	}
	rec.Name = name
	rec.Deleted = false
	rec.Updated = o.Repository.UpdatedAt.Time
	return name, r.save(ctx, key, rec)
}

// formerNames lists the outdated names under which the repository may have sentinels.
func (r *Repositories) formerNames(ctx context.Context, o Observation, rec record) ([]string, error) {
	var names []string
	for _, name := range slices.Compact([]string{strings.ToLower(rec.Name), strings.ToLower(o.FormerName)}) {
		if name == "" || strings.EqualFold(name, o.Repository.FullName) {
			continue
		}
		holder, _, err := r.holder(ctx, name)
		if err != nil {
			return nil, err
		}
		if holder == "" || holder == r.recordKey(o.Repository) {
			names = append(names, name)
		}
	}
	return names, nil
}

// claim makes a repository the holder of its name. If an older one still holds it, that one
// was renamed or deleted without notice. Sentinels that predate the new repository are meant
// for the old one, so they wait under the placeholder OWNER/NAME@ID until it is observed again.
func (r *Repositories) claim(ctx context.Context, repo Repository) error {
	key, old, err := r.holder(ctx, repo.FullName)
	if err != nil {
		return err
	}
	stillHeld := strings.EqualFold(old.Name, repo.FullName) && !old.Deleted
	if stillHeld && repo.CreatedAt.After(old.Updated) {
		old.addFormer(old.Name)
		old.Name += "@" + path.Base(key)
		problem := "another repository now has the name " + repo.FullName + "; this watch resumes when GitHub reports the original repository's new name"
		err := r.rename(ctx, renaming{from: repo.FullName, to: old.Name, createdBefore: &repo.CreatedAt.Time, problem: problem})
		if err != nil {
			return err
		}
		if err := r.save(ctx, key, old); err != nil {
			return err
		}
	}
	return r.save(ctx, r.holderKey(repo.FullName), r.recordKey(repo))
}

// MarkDeleted records a deletion. The remaining sentinels stay with the name, for a repository that takes it.
func (r *Repositories) MarkDeleted(ctx context.Context, repo Repository) error {
	if r == nil {
		return nil
	}
	key := r.recordKey(repo)
	var rec record
	if err := r.load(ctx, key, &rec); err != nil {
		return err
	}
	rec.Deleted = true
	return r.save(ctx, key, rec)
}

// NameHeldByAnother reports whether a repository's name was last claimed by another repository.
func (r *Repositories) NameHeldByAnother(ctx context.Context, repo Repository) (bool, error) {
	if r == nil {
		return false, nil
	}
	key, _, err := r.holder(ctx, repo.FullName)
	return key != "" && key != r.recordKey(repo), err
}

// resolve returns a watch's subjects with the current names of their repositories.
func (r *Repositories) resolve(ctx context.Context, w sentinel.Watch) ([]string, error) {
	subjects := slices.Clone(w.Subjects)
	if r == nil {
		return subjects, nil
	}
	for i, subject := range subjects {
		name, rest := splitSubject(subject)
		if !fullName.MatchString(name) {
			continue
		}
		_, rec, err := r.holder(ctx, name)
		if err != nil {
			return nil, err
		}
		if rec.Name == "" || rec.Deleted || strings.Contains(rec.Name, "@") || strings.EqualFold(rec.Name, name) {
			continue
		}
		receives, err := r.audience(ctx)
		if err != nil {
			return nil, err
		}
		if receives(w.Tenant, w.Partner) {
			subjects[i] = "github:" + rec.Name + rest
		}
	}
	return subjects, nil
}
