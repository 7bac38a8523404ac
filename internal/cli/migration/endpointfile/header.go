package endpointfile

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook/internal/core/text/parse"
)

// maxTitleLines is how many lines may precede the header.
const maxTitleLines = 100

// separatorLine matches Excel's declaration of the separator.
var separatorLine = regexp.MustCompile(`(?i)^"?sep=([[:punct:]\t])"?[,;\t]*$`)

// header is the row that names a table's columns.
type header struct {
	separator string
	names     []string
	columns   []*column // nil for a column that is ignored or has no name
	ignored   []bool
	quoted    bool // some names are quoted
	spaced    bool // one space follows each separator
	padded    bool // names have other spaces around them, so values may have too
}

// findHeader skips to the first line that names at least two columns.
func findHeader(lines *lineReader, opt Options) (*header, error) {
	separators := []string{",", ";", "\t", "|"}
	var title []string
	for lines.number <= maxTitleLines && lines.next() {
		if m := separatorLine.FindStringSubmatch(lines.text); m != nil {
			separators = append([]string{m[1]}, separators...)
		}
		for _, separator := range separators {
			h := parseHeader(lines.text, separator)
			if h == nil {
				continue
			}
			if i := slices.IndexFunc(title, h.looksLikeRow); i >= 0 {
				return nil, atLine(i+1, errors.New("a row precedes the header; move the header to the top"))
			}
			if err := h.resolve(opt); err != nil {
				return nil, atLine(lines.number, err)
			}
			return h, nil
		}
		title = append(title, lines.text)
	}
	if err := lines.err(); err != nil {
		return nil, err
	}
	return nil, errors.New("found no header in the first 100 lines; add a row with the columns' names, such as uid,tenant_id,url,secret, or " + exportUnescaped)
}

// parseHeader returns nil if a line is not a header with this separator.
func parseHeader(line, separator string) *header {
	cells, err := splitter{separator: separator, quotes: true, padded: true}.split(line, nil)
	if err != nil {
		return nil
	}
	h := &header{separator: separator}
	known := 0
	for _, c := range cells {
		h.names = append(h.names, c.text)
		h.quoted = h.quoted || c.quoted
		if knownColumns[fold(c.text)] != nil {
			known++
		}
	}
	if known < 2 {
		return nil
	}
	raw := strings.Split(line, separator+" ")
	h.spaced = len(raw) == len(cells)
	if !h.spaced {
		raw = strings.Split(line, separator)
	}
	h.padded = slices.ContainsFunc(raw, func(name string) bool { return strings.Trim(name, " ") != name })
	return h
}

func (h *header) looksLikeRow(line string) bool {
	filled := slices.DeleteFunc(strings.Split(line, h.separator), isBlank)
	return len(filled) >= 3 && strings.Contains(line, "://")
}

func (h *header) resolve(opt Options) (err error) {
	names := slices.Clone(h.names)
	h.ignored = make([]bool, len(names))
	for i, name := range h.names {
		if opt.ignores(strconv.Itoa(i+1)) || !isBlank(name) && opt.ignores(name) {
			h.ignored[i] = true
			names[i] = ""
		}
	}
	if h.columns, err = opt.columnsOf(names); err != nil {
		return err
	}
	if !slices.Contains(h.columns, knownColumns["uid"]) {
		return errors.New("the header has no uid column, by which endpoints are found")
	}
	return nil
}

// repeatedBy reports whether a row is the same header again, as in files that were joined.
func (h *header) repeatedBy(cells []cell) bool {
	return slices.EqualFunc(h.names, cells, func(name string, c cell) bool { return strings.EqualFold(parse.Trim(name), parse.Trim(c.text)) })
}

// namesColumns reports whether a row is a header, which has the name uid and another.
func namesColumns(cells []cell) bool {
	if !slices.ContainsFunc(cells, func(c cell) bool { return strings.EqualFold(parse.Trim(c.text), "uid") }) {
		return false
	}
	return len(slices.DeleteFunc(slices.Clone(cells), func(c cell) bool { return knownColumns[fold(c.text)] == nil })) >= 2
}
