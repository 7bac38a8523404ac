// Package count has the type of a count that may have been cut off at a limit or a deadline.
package count

import (
	"encoding/json"
	"strconv"
)

// Count is an exact number or a lower bound. Its text says which, and the number is
// unexported so that a template cannot print it bare. The zero value is exactly 0.
type Count struct {
	n      int
	cutOff bool
}

// Of returns n, as a lower bound if counting was cut off.
func Of(n int, cutOff bool) Count { return Count{n, cutOff} }

// Exact returns exactly n.
func Exact(n int) Count { return Count{n: n} }

// UpTo returns n if it does not exceed the limit, and otherwise the limit as a lower bound.
func UpTo(n, limit int) Count { return Count{min(n, limit), n > limit} }

// Min returns the lower bound.
func (c Count) Min() int { return c.n }

// Any reports whether at least one was counted.
func (c Count) Any() bool { return c.n > 0 }

// CutOff reports whether the true number may be higher.
func (c Count) CutOff() bool { return c.cutOff }

// Plus returns the sum, which is exact if both counts are.
func (c Count) Plus(d Count) Count { return Count{c.n + d.n, c.cutOff || d.cutOff} }

// String returns the count for a table or a label: "1,200", "1,000+" or "unknown".
func (c Count) String() string {
	switch {
	case !c.cutOff:
		return Digits(int64(c.n))
	case c.n == 0:
		return "unknown"
	}
	return Digits(int64(c.n)) + "+"
}

// Phrase returns the count with its noun for the start of a sentence, such as "At least 991 events".
func (c Count) Phrase(one, many string) string {
	text := Digits(int64(c.n)) + " " + many
	if c.n == 1 {
		text = "1 " + one
	}
	switch {
	case !c.cutOff:
		return text
	case c.n == 0:
		return "An unknown number of " + many
	}
	return "At least " + text
}

// MarshalJSON writes the lower bound. A response needs another field that reports CutOff.
func (c Count) MarshalJSON() ([]byte, error) { return json.Marshal(c.n) }

// UnmarshalJSON reads a number as a saved response has it.
func (c *Count) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, &c.n) }

// IsZero makes omitzero leave out a count that is written as 0.
func (c Count) IsZero() bool { return c.n == 0 }

// Digits groups the digits of a number.
func Digits(n int64) string {
	s := strconv.FormatInt(n, 10)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
