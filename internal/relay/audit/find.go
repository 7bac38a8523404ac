package audit

import "bytes"

// mark is a JSON member that only purple-wolf's lines have.
const mark = "would_block_rules"

// Mentions reports whether text has the mark, followed by a quote or a backslash.
// Escaping text as a JSON string does not change the result.
func Mentions(text []byte) bool { return findMark(text) < len(text) }

// marked reports whether a line may have the mark in any spelling.
func marked(line []byte) bool { return Mentions(line) || findEscape(line) < len(line) }

// findMark returns the end of the first mention of the mark, or len(text).
func findMark(text []byte) int {
	for end := 0; ; {
		i := bytes.Index(text[end:], []byte(mark))
		if i < 0 {
			return len(text)
		}
		end += i + len(mark)
		if end == len(text) || text[end] == '"' || text[end] == '\\' {
			return end
		}
	}
}

// findEscape returns the place of the first escaped letter, such as \u0061, or len(text).
// JSON allows them in a name. No encoder writes them, but many write \u0026, and such lines
// must cost nothing.
func findEscape(text []byte) int {
	const escape = `\u00`
	for end := 0; ; {
		i := bytes.Index(text[end:], []byte(escape))
		if i < 0 {
			return len(text)
		}
		end += i + len(escape)
		if end == len(text) || text[end] >= '5' && text[end] <= '7' { // the underscore and lowercase letters
			return end
		}
	}
}

// EndsInMark reports whether the mark or an escaped letter may start in a piece of a line
// and end in a later piece.
func EndsInMark(piece []byte) bool {
	tail := piece[max(0, len(piece)-len(mark)):]
	for i, c := range tail {
		if c == '\\' && len(tail)-i <= len(`\u00`) {
			return true
		}
		if c == mark[0] && string(tail[i:]) == mark[:len(tail)-i] {
			return true
		}
	}
	return false
}

// Finder picks out the lines of a buffer that are worth parsing. One search through many
// lines costs much less than a search in each.
type Finder struct {
	Data []byte
	// Quoted says that the lines are in JSON strings. They then have too many backslashes to
	// search for escaped letters, and only the plain mark is found.
	Quoted bool

	clean int // lines that end at or before this index were searched in vain
}

// Next reports whether the next line, Data[start:end], may be an audit line.
func (f *Finder) Next(start, end int) bool { return end > f.clean && f.search(start, end) }

func (f *Finder) search(start, end int) bool {
	const readAhead = 4 << 10
	window := f.Data[start:max(end, min(start+readAhead, len(f.Data)))]
	window = window[:findMark(window)]
	if !f.Quoted {
		window = window[:findEscape(window)]
	}
	f.clean = start + len(window)
	return f.clean < end
}
