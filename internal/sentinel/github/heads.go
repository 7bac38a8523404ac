package github

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"

	"github.com/surehook/surehook"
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
// does not name the pull request in a check of a fork's commit.
type headIndex struct {
	settings surehook.Settings // nil disables the index
	mu       sync.Mutex
}

type head struct {
	Repository int64  `json:"repository"`
	SHA        string `json:"sha"`
	Number     int    `json:"number"`
	Closed     bool   `json:"closed,omitempty"`
}

func bucketName(sha string) string {
	return fmt.Sprint("github_heads/", crc32.ChecksumIEEE([]byte(sha))%headBuckets)
}

func (x *headIndex) bucket(ctx context.Context, sha string) (heads []head, err error) {
	stored, err := x.settings.Setting(ctx, bucketName(sha))
	switch {
	case err == nil:
		err = json.Unmarshal(stored, &heads)
	case surehook.CodeOf(err) == surehook.NotFound:
		err = nil
	}
	return heads, err
}

// remember records the head commit of a webhook that describes a pull request.
func (x *headIndex) remember(ctx context.Context, p *payload) error {
	pr := p.PullRequest
	if x.settings == nil || pr == nil || p.Repository == nil {
		return nil
	}
	entry := head{Repository: p.Repository.ID, SHA: cmp.Or(p.After, pr.Head.SHA), Number: pr.Number, Closed: p.Action == "closed" || pr.State == "closed"}
	if entry.Number < 1 || entry.SHA == "" || len(entry.SHA) > maxSHALength {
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
	if i := slices.Index(heads, previous); i >= 0 {
		heads[i] = entry
	} else {
		heads = append(heads, entry)
	}
	stored, err := json.Marshal(heads[max(0, len(heads)-headsPerBucket):])
	if err == nil {
		_, err = x.settings.PutSetting(ctx, bucketName(entry.SHA), stored, true)
	}
	return err
}

// candidates returns the lists of pull requests that a check may belong to. The
// first is the current one. The others are lists that were current earlier, which a
// redelivery needs in order to be recognized as a duplicate.
func (x *headIndex) candidates(ctx context.Context, p *payload) ([][]int, error) {
	check := cmp.Or(p.CheckSuite, p.WorkflowRun)
	if x.settings == nil || check == nil || p.Repository == nil || p.Action != "completed" {
		return [][]int{nil}, nil
	}
	heads, err := x.bucket(ctx, check.HeadSHA)
	var open, all []int
	for _, h := range heads {
		if h.Repository == p.Repository.ID && h.SHA == check.HeadSHA && len(all) < maxPulls {
			if all = append(all, h.Number); !h.Closed {
				open = append(open, h.Number)
			}
		}
	}
	lists := [][]int{open}
	for i := range open {
		lists = append(lists, open[:i])
	}
	if len(all) > len(open) {
		for i := range all {
			lists = append(lists, all[:i+1], all[i:])
		}
	}
	return lists, err
}
