package endpointfile

import (
	"errors"
	"strings"
)

var (
	errOpenQuote  = errors.New("a quote is never closed")
	errAfterQuote = errors.New("text follows a closing quote; quote the whole value, and double the quotes in it (a backslash does not escape them)")
)

// splitter divides a row into cells. Unlike encoding/csv, it keeps a CRLF inside quotes, and
// reports which cells were quoted.
type splitter struct {
	separator string
	quotes    bool // a cell that starts with a quote is quoted
	padded    bool // spaces may surround a quoted cell
}

// split parses a row that starts with line. If a quoted cell continues, more returns the line's
// ending and the next line. more may be nil.
func (s splitter) split(line string, more func() (string, bool)) (cells []cell, err error) {
	for found := true; found; {
		var c cell
		if rest, quoted := strings.CutPrefix(s.unpad(line), `"`); quoted && s.quotes {
			c.quoted = true
			if c.text, line, err = unquote(rest, more); err != nil {
				return nil, err
			}
			line, found = strings.CutPrefix(strings.TrimLeft(line, " "), s.separator)
			if !found && line != "" {
				return nil, errAfterQuote
			}
		} else {
			c.text, line, found = strings.Cut(line, s.separator)
		}
		cells = append(cells, c)
	}
	return cells, nil
}

func (s splitter) unpad(text string) string {
	if s.padded {
		return strings.TrimLeft(text, " ")
	}
	return text
}

// unquote reads a cell after its opening quote, and returns the text after its closing quote.
func unquote(line string, more func() (string, bool)) (text, rest string, err error) {
	var out strings.Builder
	for {
		before, after, found := strings.Cut(line, `"`)
		out.WriteString(before)
		switch {
		case strings.HasPrefix(after, `"`):
			out.WriteByte('"')
			line = after[1:]
		case found:
			return out.String(), after, nil
		case more == nil:
			return "", "", errOpenQuote
		default:
			if line, found = more(); !found {
				return "", "", errOpenQuote
			}
		}
	}
}
