package kit

import (
	"fmt"
	"strconv"
)

// Plural returns n followed by the singular or plural words, such as "2 events".
func Plural[T int | int64](n T, single, many string) string {
	return fmt.Sprintf("%d %s", n, One(n, single, many))
}

// One returns single if n is 1, and many otherwise.
func One[T int | int64](n T, single, many string) string {
	if n == 1 {
		return single
	}
	return many
}

// Ordinal formats a position in a sequence. Zero gives an empty string.
func Ordinal(n int64) string {
	if n == 0 {
		return ""
	}
	return strconv.FormatInt(n, 10)
}
