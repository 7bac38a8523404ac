package expr

import (
	"cmp"
	"errors"
	"math"
	"reflect"
	"strconv"
	"strings"

	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
)

// parseNumber converts a JSON number without rounding integers.
func parseNumber(raw string) ref.Val {
	if strings.ContainsAny(raw, ".eE") {
		return types.Double(toFloat(raw))
	}
	if n, err := strconv.ParseInt(raw, 10, 64); err == nil {
		return types.Int(n)
	}
	if n, err := strconv.ParseUint(raw, 10, 64); err == nil {
		return types.Uint(n)
	}
	return bigInt(raw)
}

func toFloat(number string) float64 {
	f, _ := strconv.ParseFloat(number, 64) // out of range is ±Inf
	return f
}

// adaptNumbers covers the differences between JSON's numbers and CEL's. It returns the
// result of a call, or nil if CEL should compute it from args, which it may change.
func adaptNumbers(name string, args []ref.Val) ref.Val {
	switch name {
	case operators.Add, operators.Subtract, operators.Multiply, operators.Divide:
		// A price can be 10 in one event and 9.5 in the next.
		for i, arg := range args {
			if n, ok := arg.(types.Int); ok && args[1-i].Type() == types.DoubleType {
				args[i] = types.Double(n)
			}
		}
	case operators.Less, operators.LessEquals, operators.Greater, operators.GreaterEquals, operators.Equals, operators.NotEquals:
		for i, arg := range args {
			if n, ok := arg.(bigInt); ok {
				if order, ok := n.compare(args[1-i]); ok {
					args[i], args[1-i] = types.Int(order), types.IntZero
				}
			}
		}
	case "math.ceil", "math.floor", "math.round", "math.trunc":
		return roundInteger(args[0])
	case "math.isNaN", "math.isInf", "math.isFinite":
		if roundInteger(args[0]) != nil {
			args[0] = types.Double(0) // finite, like every integer
		}
	case "string", "double":
		if n, ok := args[0].(bigInt); ok {
			args[0] = types.String(n)
		}
		if f, ok := args[0].(types.Double); ok && name == "string" {
			return types.String(formatDouble(float64(f)))
		}
	}
	return nil
}

// roundInteger returns an integer as a double, unless that would lose digits.
// It returns nil for other values.
func roundInteger(v ref.Val) ref.Val {
	const maxExact = 1 << 53
	switch n := v.(type) {
	case types.Int:
		if -maxExact <= n && n <= maxExact {
			return types.Double(n)
		}
		return v
	case types.Uint, bigInt:
		return v
	}
	return nil
}

// formatDouble uses an exponent only where JavaScript does. CEL would write 1.2345e+06.
func formatDouble(f float64) string {
	if size := math.Abs(f); size != 0 && (size < 1e-6 || size >= 1e21) {
		return strconv.FormatFloat(f, 'e', -1, 64)
	}
	return strconv.FormatFloat(f, 'f', -1, 64)
}

// bigInt holds the digits of an integer beyond 64 bits. It can be compared, converted
// to a string or a double, and written to a body.
type bigInt string

var bigIntType = types.NewOpaqueType("an integer beyond 64 bits")

func (n bigInt) compare(other ref.Val) (order int, ok bool) {
	sign := 1
	if n[0] == '-' {
		sign = -1
	}
	switch other := other.(type) {
	case types.Int, types.Uint:
		return sign, true
	case types.Double:
		return cmp.Compare(toFloat(string(n)), float64(other)), true
	case bigInt:
		if (other[0] == '-') != (sign < 0) {
			return sign, true
		}
		return sign * cmp.Or(cmp.Compare(len(n), len(other)), cmp.Compare(n, other)), true
	}
	return 0, false
}

func (n bigInt) Equal(other ref.Val) ref.Val             { return types.Bool(other == n) }
func (n bigInt) Value() any                              { return string(n) }
func (bigInt) Type() ref.Type                            { return bigIntType }
func (bigInt) ConvertToNative(reflect.Type) (any, error) { return nil, errors.ErrUnsupported }

func (bigInt) ConvertToType(to ref.Type) ref.Val { return typeOnly(types.IntType, to) }
