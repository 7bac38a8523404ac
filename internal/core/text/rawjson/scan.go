package rawjson

import (
	"encoding/binary"
	"iter"
	"math/bits"
)

// The functions in this file find boundaries and do not validate. They accept any input.

// StringEnd returns the index after the string whose opening quote is at i. If the
// string is not closed, it returns len(b) and false.
func StringEnd(b []byte, i int) (end int, closed bool) {
	for i = skipText(b, i+1); i < len(b); i = skipText(b, i+1) {
		switch b[i] {
		case '"':
			return i + 1, true
		case '\\':
			i++
		}
	}
	return len(b), false
}

// ContainerEnd is StringEnd for the object or array that opens at i.
func ContainerEnd(b []byte, i int) (end int, closed bool) {
	for depth := 0; i < len(b); i++ {
		switch b[i] {
		case '{', '[':
			depth++
		case '}', ']':
			depth--
			if depth == 0 {
				return i + 1, true
			}
		case '"':
			next, _ := StringEnd(b, i)
			i = next - 1
		}
	}
	return len(b), false
}

// ValueEnd returns the index after the value that starts at i, or len(b) if it has no end.
func ValueEnd(b []byte, i int) int {
	for ; i < len(b); i++ {
		switch b[i] {
		case '"':
			end, _ := StringEnd(b, i)
			return end
		case '{', '[':
			end, _ := ContainerEnd(b, i)
			return end
		case '}', ']', ',', ':', ' ', '\t', '\n', '\r':
			return i
		}
	}
	return len(b)
}

// punctuation yields each bracket and comma that is outside a string, with its index.
func punctuation(b []byte) iter.Seq2[int, byte] {
	return func(yield func(int, byte) bool) {
		for i := 0; i < len(b); i++ {
			switch b[i] {
			case '"':
				end, _ := StringEnd(b, i)
				i = end - 1
			case '\\':
				i++
			case '{', '}', '[', ']', ',':
				if !yield(i, b[i]) {
					return
				}
			}
		}
	}
}

// CountCommas counts the commas that are outside strings.
func CountCommas(b []byte) int {
	count := 0
	for _, c := range punctuation(b) {
		if c == ',' {
			count++
		}
	}
	return count
}

// CountValues returns an upper bound of the number of values in b. It counts an empty array or object twice.
func CountValues(b []byte) int {
	count := 1
	for _, c := range punctuation(b) {
		if c != '}' && c != ']' {
			count++
		}
	}
	return count
}

// skipText advances from i to the next quote, backslash or control character in
// b, or to its end. It tests eight bytes at a time.
func skipText(b []byte, i int) int {
	const ones, highBits = 0x0101010101010101, 0x8080808080808080
	for ; i+8 <= len(b); i += 8 {
		// A subtraction sets the high bit of each ASCII byte that matches. Its
		// borrow can mark only later bytes, so the first mark is exact.
		w := binary.LittleEndian.Uint64(b[i : i+8])
		marks := ((w - ones*' ') | ((w ^ ones*'"') - ones) | ((w ^ ones*'\\') - ones)) &^ w & highBits
		if marks != 0 {
			return i + bits.TrailingZeros64(marks)/8
		}
	}
	for i < len(b) && b[i] >= ' ' && b[i] != '"' && b[i] != '\\' {
		i++
	}
	return i
}
