package eventjson

import "bytes"

// identifier decodes a field that is a string or an integer. An integer's digits are copied,
// so it can have any length.
func (d *decoder) identifier(path string, v []byte, to *string) {
	switch {
	case v[0] == '"':
		d.given(path, v, to)
	case string(v) == "-0":
		*to = "0"
	case isInteger(v):
		*to = string(v)
	case isNumberStart(v[0]):
		d.Refuse(path, "must be a string, or an integer without a fraction, an exponent or leading zeros")
	default:
		d.Refuse(path, "must be a string or an integer")
	}
}

func isNumberStart(c byte) bool { return c == '-' || isDigit(c) }

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// isInteger reports whether a value is a JSON number without a fraction or an exponent.
func isInteger(v []byte) bool {
	digits := bytes.TrimPrefix(v, []byte("-"))
	for _, c := range digits {
		if !isDigit(c) {
			return false
		}
	}
	if len(digits) > 1 {
		return digits[0] != '0'
	}
	return len(digits) == 1
}
