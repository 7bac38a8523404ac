package github

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// The index is a fixed-size hash table in the store's settings, so it survives
// restarts, is shared by all nodes and needs no cleanup. A full bucket drops its
// oldest entry.
const (
	headBuckets    = 4096
	headsPerBucket = 16
	maxSHALength   = 64
)

// headIndex maps commits to the pull requests whose head they have been. GitHub
// does not name the pull request in a status, or in a check of a fork's commit.
type headIndex struct {
	settings storage.Settings // nil disables the index
	prefix   string           // of the buckets' names
	mu       sync.Mutex
}

type head struct {
	Repository int64  `json:"repository"`
	SHA        string `json:"sha"`
	Number     int    `json:"number"`
	Closed     bool   `json:"closed,omitempty"`
	Queue      bool   `json:"queue,omitempty"` // the commit is the merge queue's
	Event      string `json:"event,omitempty"` // in the index of early results, instead of Number
}

// The prefixes of the two indexes.
const (
	headsPrefix = "github_heads/"
	earlyPrefix = "github_early/"
)

// branchKey stands in for a SHA in the entry of a pull request's branch. That entry matches
// a status that arrives before the push that it is about.
func branchKey(repository int64, branch string) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, repository, "/", branch)))
}

// pullKey stands in for a SHA in the entry of a pull request whose commits are known.
func pullKey(repository string, number int) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, strings.ToLower(repository), "#", number)))
}

// pull returns a pull request's entry, or nil.
func (x *headIndex) pull(ctx context.Context, repository string, number int) (*head, error) {
	key := pullKey(repository, number)
	heads, err := x.bucket(ctx, key)
	if i := slices.IndexFunc(heads, func(h head) bool { return h.SHA == key }); i >= 0 {
		return &heads[i], nil
	}
	return nil, err
}

func (x *headIndex) bucketName(sha string) string {
	return fmt.Sprint(x.prefix, crc32.ChecksumIEEE([]byte(sha))%headBuckets)
}

func (x *headIndex) bucket(ctx context.Context, sha string) (heads []head, err error) {
	if x.settings == nil {
		return nil, nil
	}
	stored, err := x.settings.Setting(ctx, x.bucketName(sha))
	switch {
	case err == nil:
		err = json.Unmarshal(stored, &heads)
	case surehook.CodeOf(err) == surehook.NotFound:
		err = nil
	}
	return heads, err
}

// remember records what a webhook reveals about the commits of pull requests.
func (x *headIndex) remember(ctx context.Context, p *payload) error {
	if p.Repository == nil {
		return nil
	}
	for _, entry := range p.heads() {
		if entry.Number < 1 {
			continue
		}
		entry.Repository = p.Repository.ID
		if err := x.put(ctx, entry, p.PullRequest != nil); err != nil {
			return err
		}
	}
	return nil
}

// heads lists the index entries that follow from a payload with a repository.
func (p *payload) heads() []head {
	if sha, number := p.queueCommit(); number != 0 {
		return []head{{SHA: sha, Number: number, Queue: true}}
	}
	var entries []head
	add := func(pr *pull, sha string) {
		closed := p.Action == "closed" || pr.State == "closed"
		entries = append(entries, head{SHA: sha, Number: pr.Number, Closed: closed})
		entries = append(entries, head{SHA: pullKey(p.Repository.FullName, pr.Number), Number: pr.Number, Closed: closed})
		if pr.Head.Repo.ID == p.Repository.ID {
			entries = append(entries, head{SHA: branchKey(p.Repository.ID, pr.Head.Ref), Number: pr.Number, Closed: closed})
		}
	}
	if pr := p.PullRequest; pr != nil {
		add(pr, cmp.Or(p.After, pr.Head.SHA))
	}
	if check := cmp.Or(p.check(), p.CheckRun); check != nil {
		for _, pr := range check.pulls(p.Repository) {
			add(pr, check.HeadSHA)
		}
	}
	return entries
}

// put adds an entry. It changes an existing one only if the payload has the pull request's state.
func (x *headIndex) put(ctx context.Context, entry head, hasState bool) error {
	if x.settings == nil || entry.SHA == "" || len(entry.SHA) > maxSHALength {
		return nil
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	heads, err := x.bucket(ctx, entry.SHA)
	if err != nil || slices.Contains(heads, entry) {
		return err
	}
	previous := entry
	previous.Closed = !entry.Closed
	switch i := slices.Index(heads, previous); {
	case i < 0:
		heads = append(heads, entry)
	case hasState:
		heads[i] = entry
	default:
		return nil
	}
	stored, err := json.Marshal(heads[max(0, len(heads)-headsPerBucket):])
	if err == nil {
		_, err = x.settings.PutSetting(ctx, x.bucketName(entry.SHA), stored, true)
	}
	return err
}

// owners are the pull requests that a commit belongs to.
type owners struct {
	numbers []int
	queue   bool // the commit is the merge queue's
}

// owners returns the open pull requests of a check's or a status's commit.
func (x *headIndex) owners(ctx context.Context, p *payload) (owners, error) {
	var found owners
	if p.Repository == nil {
		return found, nil
	}
	var keys, branches []string
	if check := p.check(); check != nil {
		keys = append(keys, check.HeadSHA)
		branches = append(branches, check.HeadBranch)
	}
	if s := p.status; s != nil {
		keys = append(keys, s.SHA)
		for _, b := range s.Branches {
			branches = append(branches, b.Name)
		}
		for _, name := range s.tips() {
			keys = append(keys, branchKey(p.Repository.ID, name))
		}
	}
	// The queue merges by moving the base branch to its commit, whose later checks are the base's.
	landed := slices.ContainsFunc(branches, func(name string) bool { return name != "" && !strings.HasPrefix(name, queuePrefix) })
	for _, key := range keys {
		heads, err := x.bucket(ctx, key)
		if err != nil {
			return found, err
		}
		for _, h := range heads {
			switch {
			case h.Repository != p.Repository.ID, h.SHA != key:
			case h.Closed, h.Queue && landed:
			case len(found.numbers) < maxPulls && !slices.Contains(found.numbers, h.Number):
				found.numbers = append(found.numbers, h.Number)
				found.queue = h.Queue
			}
		}
	}
	return found, nil
}
