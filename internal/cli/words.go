package cli

import (
	"fmt"
	"strconv"
)

func plural[T int | int64](n T, single, many string) string {
	return fmt.Sprintf("%d %s", n, one(n, single, many))
}

// one chooses the words for one thing or for more.
func one[T int | int64](n T, single, many string) string {
	if n == 1 {
		return single
	}
	return many
}

// ordinal is a place in a sequence; 0 is none.
func ordinal(n int64) string {
	if n == 0 {
		return ""
	}
	return strconv.FormatInt(n, 10)
}
