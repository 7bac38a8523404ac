package service

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/accept"
	"github.com/surehook/surehook/internal/core/budget"
	"github.com/surehook/surehook/internal/core/rawjson"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/catalog/validator"
)

// catalogue keeps the compiled schemas of the types whose data is validated, and
// which types require a permission.
type catalogue struct {
	store surehook.Store
	types storage.EventTypeCatalog
	now   func() time.Time
	log   *slog.Logger

	mu   sync.Mutex // held while the store is read
	last schemas    // the latest reading, so that a refresh compiles only changes
	snap atomic.Pointer[schemas]
}

// schemas is the catalogue as of one moment.
type schemas struct {
	at      time.Time
	types   []*surehook.EventType
	version uint64 // counts the changes of types
	byType  map[string]lazySchema
	needs   []need

	generation int64 // see surehook.Lease
}

// lazySchema is compiled for the type's first event, because compiling a large catalog takes seconds.
type lazySchema struct {
	text     []byte
	compiled func() *validator.Schema // nil if the text does not compile
}

// need is the permission that a type requires of who subscribes to it.
type need struct{ typ, perm string }

const catalogueAge = 5 * time.Second

func newCatalogue(store surehook.Store, types storage.EventTypeCatalog, now func() time.Time, log *slog.Logger) *catalogue {
	return &catalogue{store: store, types: types, now: now, log: log}
}

// forget makes the next event read the catalogue again. It waits for a reading
// that began before the change.
func (k *catalogue) forget() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.snap.Store(nil)
}

// current gives the catalogue, at most catalogueAge old. One caller reads it
// again while the others go on with the old one; when it can't be read, all do.
func (k *catalogue) current(ctx context.Context) (*schemas, error) {
	s := k.snap.Load()
	generation := k.store.Lease().Generation
	if s != nil && s.generation != generation {
		k.snap.CompareAndSwap(s, nil) // the store may have lost these types
		s = nil
	}
	if s != nil && k.now().Sub(s.at) < catalogueAge {
		return s, nil
	}
	if s == nil {
		k.mu.Lock()
	} else if !k.mu.TryLock() {
		return s, nil
	}
	defer k.mu.Unlock()
	if again := k.snap.Load(); again != nil && again != s {
		return again, nil
	}
	rows, err := k.types.All(budget.Exempt(context.WithoutCancel(ctx)))
	if err != nil {
		if s == nil {
			return nil, err
		}
		k.log.Warn("cannot reload the event type catalog", "error", err)
		rows = s.types
	}
	if !reflect.DeepEqual(rows, k.last.types) {
		k.last = k.index(rows)
	}
	s = new(k.last)
	s.at = k.now()
	s.generation = generation
	k.snap.Store(s)
	return s, nil
}

// index builds the successor of k.last.
func (k *catalogue) index(rows []*surehook.EventType) schemas {
	s := schemas{types: rows, version: k.last.version + 1, byType: make(map[string]lazySchema)}
	for _, t := range rows {
		if t.Requires != "" {
			s.needs = append(s.needs, need{t.Name, t.Requires})
		}
		if !t.Validate {
			continue
		}
		schema, ok := k.last.byType[t.Name]
		if !ok || !bytes.Equal(schema.text, t.Schema) {
			schema = lazySchema{text: t.Schema, compiled: sync.OnceValue(func() *validator.Schema { return k.compile(t) })}
		}
		s.byType[t.Name] = schema
	}
	return s
}

func (k *catalogue) compile(t *surehook.EventType) *validator.Schema {
	schema, err := compileSchema(t.Schema, validator.Compile)
	if err != nil {
		k.log.Error("cannot compile a stored schema; events of this type are rejected until it is replaced", "event_type", t.Name, "error", err)
	}
	return schema
}

// permit refuses types, by their patterns, that require a permission which the key
// lacks. A platform key with admin could make one that has it.
func (k *catalogue) permit(ctx context.Context, c *Principal, patterns []string) error {
	if c.May(surehook.PermAdmin) {
		return nil
	}
	s, err := k.current(ctx)
	if err != nil {
		return err
	}
	for _, n := range s.needs {
		if !c.May(n.perm) && accept.MatchesType(patterns, n.typ) {
			return s.refusal(c, n.perm, patterns)
		}
	}
	return nil
}

// refusal reports a missing permission. An end user has no API key, and is told the types instead.
func (s *schemas) refusal(c *Principal, permission string, patterns []string) error {
	refused := &PermissionError{Required: permission}
	if !c.endUser {
		return refused
	}
	for _, n := range s.needs {
		if !c.May(n.perm) && accept.MatchesType(patterns, n.typ) {
			refused.Types = append(refused.Types, n.typ)
		}
	}
	return refused
}

// check refuses data that its type's schema refuses. Numbers are compared as
// they are written, whatever their size.
func (k *catalogue) check(ctx context.Context, typ string, data []byte, budget *validator.Budget) error {
	s, err := k.current(ctx)
	if err != nil {
		return err
	}
	schema, ok := s.byType[typ]
	if !ok || len(data) == 0 {
		return nil
	}
	return checkData(ctx, schema.compiled(), data, budget)
}

// checkData returns the error that a publisher gets for data that a schema refuses.
func checkData(ctx context.Context, schema *validator.Schema, data []byte, budget *validator.Budget) error {
	switch {
	case schema == nil:
		return surehook.Errorf(surehook.Internal, "cannot compile the schema of this event type")
	case hugeNumber(data):
		return surehook.Invalid("data", "contains a number that is too large to validate")
	}
	violations, err := schema.Validate(ctx, data, budget)
	switch {
	case err != nil && rawjson.ExceedsDepth(data, rawjson.MaxDepth):
		return surehook.Invalid("data", rawjson.DepthRule)
	case errors.Is(err, validator.ErrNotJSON):
		return surehook.Invalid("data", "must be one JSON value")
	case errors.Is(err, validator.ErrTooCostly):
		return surehook.Invalid("data", "exceeds the work limit of schema validation: send less data in one request, or simplify the event type's schema")
	case err != nil:
		return err
	}
	return refusal(violations)
}

// refusal names the places that a schema refused, never the values there.
func refusal(violations []validator.Violation) error {
	var d accept.FieldErrors
	for _, v := range violations {
		message := "does not match the event type's schema"
		if v.Keyword == "required" {
			message = "is required by the event type's schema"
		} else if v.Keyword != "" {
			message += " (" + v.Keyword + ")"
		}
		d.Refuse(place(v.Path), message)
	}
	return d.Err()
}

// place writes a JSON pointer's tokens as the other paths are written.
func place(tokens []string) string {
	var path strings.Builder
	path.WriteString("data")
	for _, t := range tokens {
		if t != "" && strings.Trim(t, "0123456789") == "" {
			path.WriteString("[" + t + "]")
		} else {
			path.WriteString("." + t)
		}
	}
	return path.String()
}

// Validation computes with exact fractions: 1e999999999 would be a number of a
// billion digits.
const (
	maxDigits   = 1000
	maxExponent = 3 // digits
)

// hugeNumber tells whether JSON text holds a number that is costly to compute
// with.
func hugeNumber(data []byte) bool {
	for i := 0; i < len(data); {
		switch c := data[i]; {
		case c == '"':
			i, _ = rawjson.StringEnd(data, i)
		case c >= '0' && c <= '9':
			end := i
			for end < len(data) && bytes.IndexByte([]byte("0123456789.eE+-"), data[end]) >= 0 {
				end++
			}
			number := data[i:end]
			e := bytes.IndexAny(number, "eE")
			if len(number) > maxDigits || (e >= 0 && len(bytes.TrimLeft(number[e+1:], "+-0")) > maxExponent) {
				return true
			}
			i = end
		default:
			i++
		}
	}
	return false
}
