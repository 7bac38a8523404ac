package validator

import (
	"encoding/json"
	"hash/maphash"
	"math/big"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
)

// uniqueItems replaces the library's keyword, whose hash ignores signs and nesting.
// Distinct items can collide there, which takes quadratic time.
type uniqueItems struct{ run *run }

var seed = maphash.MakeSeed()

// Validate implements jsonschema.SchemaExt.
func (u uniqueItems) Validate(ctx *jsonschema.ValidatorContext, v any) {
	items, _ := v.([]any)
	if len(items) < 2 {
		return
	}
	seen := map[uint64]int{}
	for i, item := range items {
		sum := u.hash(item)
		if j, ok := seen[sum]; ok {
			if equal, err := ctx.Equals(items[j], item); err == nil && equal {
				ctx.AddError(&kind.UniqueItems{Duplicates: [2]int{j, i}})
				return
			}
		}
		seen[sum] = i
	}
}

func (u uniqueItems) hash(v any) uint64 {
	u.run.spend(valueSteps(v))
	mix := func(a, b uint64) uint64 { return maphash.Comparable(seed, [2]uint64{a, b}) }
	var sum uint64
	switch v := v.(type) {
	case map[string]any:
		for name, child := range v {
			sum += mix(maphash.String(seed, name), u.hash(child))
		}
		return mix('{', sum)
	case []any:
		for _, child := range v {
			sum = mix(sum, u.hash(child))
		}
		return mix('[', sum)
	case json.Number:
		if n, ok := new(big.Rat).SetString(string(v)); ok {
			sum = maphash.String(seed, n.RatString())
		}
		return mix('0', sum)
	case string:
		return mix('"', maphash.String(seed, v))
	case bool:
		return mix('b', maphash.Comparable(seed, v))
	}
	return 0
}
