package svix

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/text/rawjson"
)

const (
	defaultLimit = 50
	maxLimit     = 250
)

// paging selects one page of a list.
type paging struct {
	limit    int
	iterator string // the ID next to the page; empty for the first page
	backward bool   // the page precedes iterator
}

func (r *request) paging() (p paging, err error) {
	p.iterator, p.backward = strings.CutPrefix(r.query.Get("iterator"), "-")
	if p.limit = defaultLimit; r.query.Has("limit") {
		p.limit, err = strconv.Atoi(r.query.Get("limit"))
	}
	if err != nil || p.limit < 1 || p.limit > maxLimit {
		return p, surehook.Invalid("query.limit", fmt.Sprintf("must be 1 to %d", maxLimit))
	}
	return p, nil
}

var errIterator = surehook.Invalid("query.iterator", "is malformed; use the iterator or prevIterator of a page")

// checkIterator accepts a name in Svix's format even if its item is gone. /v1 allows more
// characters, so any other name is accepted if its item exists.
func (r *request) checkIterator(exists func(name string) bool) error {
	name := strings.TrimPrefix(r.query.Get("iterator"), "-")
	if name == "" || svixid.CheckName("", name) == nil {
		return nil
	}
	if !exists(name) {
		return errIterator
	}
	return nil
}

// list is one page of results.
type list[T any] struct {
	Data         []T     `json:"data"`
	Iterator     *string `json:"iterator"`
	PrevIterator *string `json:"prevIterator"`
	Done         bool    `json:"done"`
}

// encode is json.Marshal for a page that may hold many megabytes of payloads.
func (l list[T]) encode() (any, error) {
	items := l.Data
	l.Data = []T{}
	body, err := rawjson.EncodePage(l, items, true)
	return json.RawMessage(bytes.TrimSpace(body)), err
}

// newList wraps items, which are in the list's order even when paging backward.
func newList[T any](items []T, done bool, id func(T) string) list[T] {
	if len(items) == 0 {
		return list[T]{Data: []T{}, Done: done}
	}
	return list[T]{items, new(id(items[len(items)-1])), new("-" + id(items[0])), done}
}
