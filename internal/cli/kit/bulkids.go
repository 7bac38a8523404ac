package kit

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/surehook/surehook/client"
)

// IDsPerRequest is the number of IDs that most routes accept.
const IDsPerRequest = 100

// InGroups passes each of the user's IDs to send once, in groups of up to size. The server accepts or
// refuses a group as a whole, so a single group is all or nothing. Several groups cannot be, so there a
// refused ID is left out and reported at the end. A repeat of an interrupted command then finishes it.
func (r *BulkRun) InGroups(ids []string, size int, send func(ids []string) error) error {
	seen := make(map[string]bool, len(ids))
	ids = slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		repeated := seen[id]
		seen[id] = true
		return repeated
	})
	for group := range slices.Chunk(ids, size) {
		for len(group) > 0 {
			err := send(group)
			if err == nil {
				r.Advance()
				break
			}
			i, reason := refusedID(err, len(group), size == 1)
			if i < 0 {
				return err
			}
			code := ExitFailed
			if e, ok := errors.AsType[*ExitError](r.c.Explain(err)); ok {
				code = e.Code
			}
			r.Refuse(code, group[i], reason)
			if len(ids) <= size {
				return nil
			}
			group = slices.Delete(group, i, i+1)
		}
	}
	return nil
}

// Refuse records an ID that is left out. The command then fails, with the exit code of the first.
func (r *BulkRun) Refuse(code int, id, reason string) {
	r.refused = append(r.refused, Fail(code, "", "%s: %s", OneLine(id), reason))
}

// WithoutRefused passes IDs that came from a list of the server to send, except for those that the
// server refuses. Those have left the list meanwhile, which is no error.
func (r *BulkRun) WithoutRefused(ids []string, send func(ids []string) error) error {
	for len(ids) > 0 {
		err := send(ids)
		if err == nil {
			r.Advance()
			return nil
		}
		i, _ := refusedID(err, len(ids), false)
		if i < 0 {
			return err
		}
		ids = slices.Delete(ids, i, i+1)
	}
	return nil
}

// refusedID returns the index of the ID that an error is about, or -1. With inPath, the request's path names its only ID.
func refusedID(err error, ids int, inPath bool) (index int, reason string) {
	p, ok := errors.AsType[*client.Problem](err)
	if !ok {
		return -1, ""
	}
	if inPath && p.Code != "" && (p.Status == http.StatusBadRequest || p.Status == http.StatusNotFound) {
		return 0, p.Detail
	}
	for _, field := range p.Errors {
		if _, err := fmt.Sscanf(field.Path, "ids[%d]", &index); err == nil && index >= 0 && index < ids {
			return index, field.Message
		}
	}
	return -1, ""
}
