package audit

import "bytes"

// mark is the member that only purple-wolf's lines have.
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
		if end == len(text) || text[end] >= '5' && text[end] <= '7' { // _ and the small letters
			return end
		}
	}
}

// Finder picks out the lines of a buffer that are worth parsing. One search through the
// buffer costs much less than a search in each line.
type Finder struct {
	data   []byte
	mark   int
	escape int
}

// NewFinder starts at the beginning of data. If data is quoted in JSON strings, it has too
// many backslashes to search for escaped letters, and only the plain mark is found.
func NewFinder(data []byte, quoted bool) Finder {
	f := Finder{data: data, mark: findMark(data), escape: len(data)}
	if !quoted {
		f.escape = findEscape(data)
	}
	return f
}

// Next reports whether the next line, which ends at end, may be an audit line.
func (f *Finder) Next(end int) bool {
	return min(f.mark, f.escape) < end && f.advance(end)
}

// advance moves past a line that was picked, and returns true.
func (f *Finder) advance(end int) bool {
	if f.mark < end {
		f.mark = end + findMark(f.data[end:])
	}
	if f.escape < end {
		f.escape = end + findEscape(f.data[end:])
	}
	return true
}
