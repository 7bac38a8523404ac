package audit

import "bytes"

const escape = 0x1b

// appendPlain appends a line without its color and erase-line sequences. Any other
// ESC stays, because removing more could turn a request's text into a valid header.
func appendPlain(to, line []byte) []byte {
	for {
		i := bytes.IndexByte(line, escape)
		if i < 0 {
			return append(to, line...)
		}
		to = append(to, line[:i]...)
		n := sequence(line[i+1:])
		if n == 0 {
			to = append(to, escape)
		}
		line = line[i+1+n:]
	}
}

// sequence gives the length of what follows an ESC and belongs to it: [, digits
// and semicolons, then m or K.
func sequence(b []byte) int {
	if len(b) == 0 || b[0] != '[' {
		return 0
	}
	for i := 1; i < len(b); i++ {
		switch c := b[i]; {
		case c == 'm' || c == 'K':
			return i + 1
		case c != ';' && (c < '0' || c > '9'):
			return 0
		}
	}
	return 0
}
