package catalog

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/catalog/schemadiff"
)

// importMemo keeps the results that take most of an import's time, because an import
// usually follows its own dry run. Catalog.Lock guards it.
type importMemo struct {
	checks      recentResults[error]
	comparisons recentResults[schemadiff.Result]
	examples    recentResults[[]string]
}

// begin drops the results that the previous import did not use.
func (m *importMemo) begin() {
	m.checks.rotate()
	m.comparisons.rotate()
	m.examples.rotate()
}

func (m *importMemo) checkSchema(ctx context.Context, schema []byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	// A check that was canceled would be remembered as a refusal.
	return m.checks.get(schemaPair{sha256.Sum256(schema)}, func() error { return checkTypeSchema(context.WithoutCancel(ctx), schema) })
}

func (m *importMemo) compare(before, after []byte) schemadiff.Result {
	key := schemaPair{sha256.Sum256(before), sha256.Sum256(after)}
	return m.comparisons.get(key, func() schemadiff.Result { return schemadiff.Compare(before, after) })
}

func (m *importMemo) exampleWarnings(ctx context.Context, t *surehook.EventType) []string {
	if ctx.Err() != nil {
		return nil
	}
	examples := fmt.Appendf(nil, "%q %x %x", t.Name, t.Example, AttributesOf(t).Examples)
	key := schemaPair{sha256.Sum256(t.Schema), sha256.Sum256(examples)}
	return m.examples.get(key, func() []string { return ExampleWarnings(context.WithoutCancel(ctx), t) })
}

type schemaPair [2][sha256.Size]byte

// recentResults holds the results of the current import and of the previous one.
type recentResults[T any] struct{ current, previous map[schemaPair]T }

func (r *recentResults[T]) rotate() {
	r.previous = r.current
	r.current = map[schemaPair]T{}
}

func (r *recentResults[T]) get(key schemaPair, compute func() T) T {
	result, ok := r.current[key]
	if !ok {
		result, ok = r.previous[key]
	}
	if !ok {
		result = compute()
	}
	r.current[key] = result
	return result
}
