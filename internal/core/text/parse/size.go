package parse

import (
	"errors"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// ErrSize means that the text is not a size at all. Size's other errors are more specific.
var ErrSize = errors.New("must be a size, such as 512KiB or 1.5GiB")

const sizePrefixes = "KMGT"

var sizePattern = regexp.MustCompile(`^\+?(\d+(?:\.\d+)?|\.\d+) ?(?:([KMGT])I?)?(?:B|BYTES?)?$`)

// Size parses a number of bytes with an optional unit in any letter case. K, KB, Ki
// and KiB all mean 1,024 bytes, and likewise for M, G and T. It rounds down to a byte.
func Size(s string) (int64, error) {
	if len(s) > maxLength {
		return 0, ErrSize
	}
	s = strings.ToUpper(singleSpaced(s))
	m := sizePattern.FindStringSubmatch(s)
	switch {
	case commaNumber.MatchString(s):
		return 0, errComma
	case m == nil:
		return 0, ErrSize
	case m[2] == "" && strings.Contains(m[1], "."):
		return 0, errors.New("needs a unit after a fraction: KiB, MiB or GiB")
	}
	number, _ := new(big.Rat).SetString(m[1]) // the pattern admits only decimal numbers
	n := new(big.Int).Set(number.Num())
	if m[2] != "" {
		n.Mul(n, big.NewInt(1<<(10*(strings.Index(sizePrefixes, m[2])+1))))
	}
	if !n.Quo(n, number.Denom()).IsInt64() {
		return 0, ErrSize
	}
	return n.Int64(), nil
}

// FormatSize writes n in the largest unit that divides it, in a form that Size reads back.
func FormatSize(n int64) string {
	unit := " bytes"
	for _, prefix := range sizePrefixes {
		if n == 0 || n%1024 != 0 {
			break
		}
		n, unit = n/1024, string(prefix)+"iB"
	}
	return strconv.FormatInt(n, 10) + unit
}
