// Package endpointfile reads the endpoints of another sender from CSV or JSON, as spreadsheets
// and database clients save them.
//
// Guarantee: an error never contains a value from the file, because any cell may hold a secret
// if a row's columns are shifted.
package endpointfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/usertext"
)

// The limits of a file.
const (
	MaxRows     = 1_000_000
	MaxRowBytes = 512 << 10 // even as JSON with escapes, a row then fits in a request
)

// Dialect says what NULL, \N and backslashes mean. Without one, a cell
// that depends on the choice is refused.
type Dialect string

// The dialects.
const (
	Text Dialect = "text" // every character stands for itself
	SQL  Dialect = "sql"  // NULL and \N are empty, and backslashes escape in a tab-separated file
)

// Options configure Read.
type Options struct {
	Ignore  []string // columns to leave out, by name or by position from 1
	Dialect Dialect
}

// Row is one endpoint of a file.
type Row struct {
	Line     int // where it starts
	Size     int // in bytes
	Endpoint client.ImportedWebhook
	Empty    []string // the columns in which it has no value
	Err      error    // why the row is refused; Endpoint is then incomplete

	escaping escaping
}

func (r *Row) noteEmpty(col *column) {
	if col.field(&r.Endpoint).IsZero() {
		r.Empty = append(r.Empty, col.name)
	}
}

var (
	jsonLinesStart = regexp.MustCompile(`^\s*\{`)
	// documentStart matches an array or an indented object, but not a title in brackets.
	documentStart = regexp.MustCompile(`^\s*(\[\s*[{\]]|\{[ \t]*[\r\n])`)
)

var errRowTooLong = fmt.Errorf("a row is longer than the limit of %s", parse.FormatSize(MaxRowBytes))

// Read calls visit for each row, in order. It returns visit's error, or an error that makes
// the whole file unusable.
func Read(r io.Reader, opt Options, visit func(Row) error) error {
	in := bufio.NewReader(usertext.NewReader(r))
	head, err := in.Peek(in.Size())
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	rows := 0
	counted := func(row Row) error {
		if rows++; rows > MaxRows {
			return errors.New("the file has more than 1,000,000 rows; split it")
		}
		return visit(row)
	}
	switch {
	case errors.Is(err, io.EOF) && isBlank(string(head)): // how sqlite3 and psql -At export no rows
		return nil
	case bytes.HasPrefix(head, []byte("PK\x03\x04")), bytes.HasPrefix(head, []byte("\xd0\xcf\x11\xe0")), bytes.HasPrefix(head, []byte("\x1f\x8b")):
		return errors.New("the file is a workbook or an archive; save it as CSV")
	case documentStart.Match(head):
		return readDocument(in, opt, counted)
	case jsonLinesStart.Match(head):
		return readJSONLines(newLineReader(in), opt, counted)
	}
	return readTable(newLineReader(in), opt, counted)
}

func atLine(line int, err error) error { return fmt.Errorf("line %d: %w", line, err) }

// lineReader reads lines that end with LF, CRLF or CR.
type lineReader struct {
	scanner *bufio.Scanner
	number  int
	text    string // without its ending
	ending  string
}

func newLineReader(r io.Reader) *lineReader {
	scanner := bufio.NewScanner(r)
	scanner.Buffer(nil, MaxRowBytes)
	scanner.Split(splitLines)
	return &lineReader{scanner: scanner}
}

// splitLines is a bufio.SplitFunc that keeps each line's ending.
func splitLines(data []byte, atEOF bool) (advance int, line []byte, err error) {
	end := bytes.IndexAny(data, "\r\n") + 1
	switch {
	case len(data) == 0:
		return 0, nil, nil
	case end == 0 || end == len(data) && data[end-1] == '\r':
		if !atEOF {
			return 0, nil, nil
		}
		end = len(data)
	case data[end-1] == '\r' && data[end] == '\n':
		end++
	}
	return end, data[:end], nil
}

func (l *lineReader) next() bool {
	if !l.scanner.Scan() {
		return false
	}
	line := l.scanner.Text()
	l.number++
	l.text = strings.TrimRight(line, "\r\n")
	l.ending = line[len(l.text):]
	return true
}

// err returns why next returned false before the end of the file.
func (l *lineReader) err() error {
	if errors.Is(l.scanner.Err(), bufio.ErrTooLong) {
		return atLine(l.number+1, errRowTooLong)
	}
	return l.scanner.Err()
}

// isBlank also accepts the end-of-file character of some Windows programs.
func isBlank(text string) bool {
	text = parse.Trim(text)
	return text == "" || text == "\x1a"
}
