package localgh

import "fmt"

// conflict is the last merge conflict that was seen.
type conflict struct {
	Head     string `json:"head"`
	Count    int    `json:"count"` // of this commit's conflicts, which come and go with the base branch
	Resolved bool   `json:"resolved,omitempty"`
}

// observe records whether a pull request can be merged, and reports whether it has a new
// conflict. Each commit's conflict is new, because its author is waiting for its workflows.
func (c *conflict) observe(p pull) bool {
	switch {
	case p.State != "open", p.Mergeable == nil:
		return false
	case *p.Mergeable:
		c.Resolved = c.Count > 0
		return false
	case p.Head.SHA != c.Head:
		*c = conflict{Head: p.Head.SHA, Count: 1}
		return true
	case c.Resolved:
		*c = conflict{Head: c.Head, Count: c.Count + 1}
		return true
	}
	return false
}

// conflicted reports a new merge conflict. GitHub does not date it, so it gets the poll's time.
func (l *look) conflicted(p pull) error {
	if !l.s.Conflict.observe(p) {
		return nil
	}
	described, err := l.pullAt(l.now)
	if err != nil {
		return err
	}
	id := fmt.Sprintf("gh:pull:%d:conflict:%.16s:%d", p.ID, p.Head.SHA, l.s.Conflict.Count)
	return l.add("pull_request", "conflicted", id, map[string]any{"pull_request": described})
}
