package validator

import (
	"encoding/json"
	"hash/maphash"
	"math/big"
	"strconv"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
)

// items replaces the library's loop over an array, which never stops early.
type items struct {
	schema *jsonschema.Schema
	first  int
}

// Validate implements jsonschema.SchemaExt.
func (it items) Validate(ctx *jsonschema.ValidatorContext, v any) {
	array, _ := v.([]any)
	for i, failed := it.first, 0; i < len(array) && failed < maxViolations; i++ {
		if err := ctx.Validate(it.schema, array[i], []string{strconv.Itoa(i)}); err != nil {
			ctx.AddErr(err)
			failed++
		}
	}
}

// uniqueItems replaces the library's keyword, whose hash ignores signs and nesting.
// Distinct items can collide there, which takes quadratic time.
type uniqueItems struct{ run *run }

var seed = maphash.MakeSeed()

// Validate implements jsonschema.SchemaExt.
func (u uniqueItems) Validate(ctx *jsonschema.ValidatorContext, v any) {
	array, _ := v.([]any)
	if len(array) < 2 {
		return
	}
	seen := map[uint64]int{}
	for i, item := range array {
		sum := u.hash(item)
		if j, ok := seen[sum]; ok {
			if equal, err := ctx.Equals(array[j], item); err == nil && equal {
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
