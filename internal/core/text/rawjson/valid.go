package rawjson

import (
	"encoding/binary"
	"math/bits"
)

// Valid is a faster json.Valid with a nesting limit of maxDepth. Its
// helpers return the index after the token at i, or -1 if the token is invalid.
func Valid(b []byte, maxDepth int) bool {
	closers := make([]byte, 0, 32) // the brackets that end the open containers
	for i := 0; ; {
		if n := len(closers); n > 0 && closers[n-1] == '}' {
			if i = skipKey(b, i); i < 0 {
				return false
			}
		}
		i = skipSpace(b, i)
		if c := byteAt(b, i); c == '{' || c == '[' {
			closer := c + ('}' - '{') // the same distance as from [ to ]
			if closers = append(closers, closer); len(closers) > maxDepth {
				return false
			}
			if i = skipSpace(b, i+1); byteAt(b, i) != closer {
				continue
			}
		} else if i = skipScalar(b, i); i < 0 {
			return false
		}
		for i = skipSpace(b, i); len(closers) > 0 && byteAt(b, i) == closers[len(closers)-1]; i = skipSpace(b, i+1) {
			closers = closers[:len(closers)-1]
		}
		if len(closers) == 0 {
			return i == len(b)
		}
		if byteAt(b, i) != ',' {
			return false
		}
		i++
	}
}

// byteAt returns 0, which is valid nowhere in JSON, if i is out of range.
func byteAt(b []byte, i int) byte {
	if uint(i) < uint(len(b)) {
		return b[i]
	}
	return 0
}

func skipSpace(b []byte, i int) int {
	for ; ; i++ {
		if c := byteAt(b, i); c > ' ' || c != ' ' && c != '\n' && c != '\t' && c != '\r' {
			return i
		}
	}
}

// skipKey skips a member's name and its colon.
func skipKey(b []byte, i int) int {
	if i = skipSpace(b, i); byteAt(b, i) != '"' {
		return -1
	}
	if i = skipSpace(b, skipString(b, i)); byteAt(b, i) != ':' {
		return -1
	}
	return i + 1
}

func skipScalar(b []byte, i int) int {
	switch byteAt(b, i) {
	case '"':
		return skipString(b, i)
	case 't':
		return skipWord(b, i, "true")
	case 'f':
		return skipWord(b, i, "false")
	case 'n':
		return skipWord(b, i, "null")
	}
	return skipNumber(b, i)
}

func skipWord(b []byte, i int, word string) int {
	if end := i + len(word); end <= len(b) && string(b[i:end]) == word {
		return end
	}
	return -1
}

func skipNumber(b []byte, i int) int {
	if byteAt(b, i) == '-' {
		i++
	}
	if byteAt(b, i) == '0' {
		i++
	} else {
		i = skipDigits(b, i)
	}
	if byteAt(b, i) == '.' {
		i = skipDigits(b, i+1)
	}
	if c := byteAt(b, i); c != 'e' && c != 'E' {
		return i
	}
	if c := byteAt(b, i+1); c == '+' || c == '-' {
		i++
	}
	return skipDigits(b, i+1)
}

func skipDigits(b []byte, i int) int {
	start := i
	for byteAt(b, i)-'0' <= 9 {
		i++
	}
	if i == start {
		return -1
	}
	return i
}

func skipString(b []byte, i int) int {
	for i++; i >= 0; i = skipEscape(b, i) {
		if i = skipText(b, i); byteAt(b, i) == '"' {
			return i + 1
		}
	}
	return -1
}

func skipEscape(b []byte, i int) int {
	if byteAt(b, i) != '\\' {
		return -1
	}
	switch byteAt(b, i+1) {
	case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
		return i + 2
	case 'u':
		for j := i + 2; j < i+6; j++ {
			if c := byteAt(b, j); c-'0' > 9 && (c|0x20)-'a' > 5 {
				return -1
			}
		}
		return i + 6
	}
	return -1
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
