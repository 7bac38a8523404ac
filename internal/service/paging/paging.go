// Package paging turns the rows that a store returns into pages with opaque cursors.
package paging

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// A cursor is a version, a key, and a check over both and the listing, so that
// a mangled one, or one of another listing, is refused and not misread.
const (
	cursorVersion = 1
	// ChecksumLen is the length of a Checksum.
	ChecksumLen = 4
	cursorLen   = 1 + 8 + ChecksumLen
)

// Listing is what every listing takes.
type Listing struct {
	Cursor string `query:"cursor" doc:"The value of next from the previous page." maxLength:"64"`
	Limit  int    `query:"limit" doc:"The maximum number of items to return." minimum:"1" maximum:"1000" default:"100"`
}

// List is one page.
type List[T any] struct {
	Items []T    `json:"items" doc:"The results."`
	Next  string `json:"next,omitempty" doc:"The cursor for the next page. Absent on the last page."`
}

// Cursor returns the cursor that continues a kind of list after the row with a key.
func Cursor(kind string, key int64) string {
	b := binary.BigEndian.AppendUint64([]byte{cursorVersion}, uint64(key))
	b = append(b, Checksum(kind, b)...)
	return base64.RawURLEncoding.EncodeToString(b)
}

// Checksum ties the bytes of a cursor to a kind of list.
func Checksum(kind string, b []byte) []byte {
	sum := sha256.Sum256(append([]byte(kind+"\x00"), b...))
	return sum[:ChecksumLen]
}

// InvalidCursor returns the error for a cursor that the list did not issue.
func InvalidCursor() error {
	return surehook.Invalid("cursor", "is not valid for this list; use the value of next from the previous page")
}

// Page returns the rows to read: one more than the caller asked for, which shows
// whether another page follows.
func (l Listing) Page(kind string) (surehook.Page, error) {
	p := surehook.Page{Limit: cmp.Or(l.Limit, 100) + 1}
	if l.Cursor == "" {
		return p, nil
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(l.Cursor)
	if err != nil || len(b) != cursorLen || b[0] != cursorVersion || string(Checksum(kind, b[:9])) != string(b[9:]) {
		return p, InvalidCursor()
	}
	p.Cursor = int64(binary.BigEndian.Uint64(b[1:9]))
	return p, nil
}

// Sift makes a page of rows of which the caller sees only some. It reads on until
// the page is full of those: a short or an empty one with a next would tell that
// there are others.
func Sift[R, V any](kind string, p surehook.Page, read func(surehook.Page) ([]R, error), key func(R) int64, view func(R) (V, bool)) (*List[V], error) {
	out := &List[V]{Items: []V{}}
	full, last := p.Limit-1, int64(0)
	for p.Limit = max(p.Limit, 100); ; {
		rows, err := read(p)
		if err != nil {
			return nil, err
		}
		for _, r := range rows {
			p.Cursor = key(r)
			v, ok := view(r)
			if !ok {
				continue
			}
			if len(out.Items) == full {
				out.Next = Cursor(kind, last)
				return out, nil
			}
			out.Items, last = append(out.Items, v), p.Cursor
		}
		if len(rows) < p.Limit {
			return out, nil
		}
	}
}

// NewList makes a page of rows. view may hide some; the next page starts after
// the last row of this one, shown or not.
func NewList[R, V any](kind string, p surehook.Page, rows []R, key func(R) int64, view func(R) (V, bool)) *List[V] {
	out := &List[V]{}
	if len(rows) >= p.Limit {
		rows = rows[:p.Limit-1]
		out.Next = Cursor(kind, key(rows[len(rows)-1]))
	}
	out.Items = make([]V, 0, len(rows))
	for _, r := range rows {
		if v, ok := view(r); ok {
			out.Items = append(out.Items, v)
		}
	}
	return out
}

// ResumeAt continues a short page from the key at which its search stopped early, unless that is 0.
func (l *List[T]) ResumeAt(kind string, key int64) *List[T] {
	if l.Next == "" && key > 0 {
		l.Next = Cursor(kind, key)
	}
	return l
}

// SearchInSteps fills a page of a filtered list. step examines n rows below a cursor, and
// returns the matches, and the cursor for the next step unless the list has ended. If the
// search stops early, resume is the cursor from which to continue.
func SearchInSteps[R any](p surehook.Page, scanLimit int, step func(p surehook.Page, n int) ([]R, int64, error)) (rows []R, resume int64, err error) {
	err = storage.ScanPage(p.Limit, scanLimit, func(n int) (bool, error) {
		found, next, err := step(p, n)
		if err != nil {
			return false, err
		}
		rows = append(rows, found...)
		p = surehook.Page{Cursor: next, Limit: p.Limit - len(found)}
		if p.Limit == 0 {
			p.Cursor = 0
		}
		return p.Cursor == 0, nil
	})
	return rows, p.Cursor, err
}

// EachEndpoint visits all endpoints of a kind, newest first.
func EachEndpoint(ctx context.Context, store storage.Endpoints, kind surehook.EndpointKind, visit func(*surehook.Endpoint)) error {
	page := surehook.Page{Limit: 1000}
	for {
		endpoints, err := store.ListEndpoints(ctx, surehook.EndpointFilter{Kind: kind}, page)
		if err != nil {
			return err
		}
		for _, ep := range endpoints {
			visit(ep)
			page.Cursor = ep.Key
		}
		if len(endpoints) < page.Limit {
			return nil
		}
	}
}
