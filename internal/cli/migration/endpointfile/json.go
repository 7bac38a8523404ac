package endpointfile

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"regexp"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/core/text/parse"
)

var integer = regexp.MustCompile(`^-?\d+$`)

var errNotJSON = errors.New("is not a valid JSON object; from a database, " + exportUnescaped)

func readJSONLines(lines *lineReader, opt Options, visit func(Row) error) error {
	for lines.next() {
		if isBlank(lines.text) {
			continue
		}
		if err := visitObject(parse.Trim(lines.text), lines.number, opt, visit); err != nil {
			return err
		}
	}
	return lines.err()
}

// unread keeps the bytes that a decoder has read ahead, so that its values' lines can be counted.
type unread struct {
	source  io.Reader
	pending bytes.Buffer
	offset  int64 // of pending
	line    int   // at offset
}

func (u *unread) Read(p []byte) (int, error) {
	if u.pending.Len() > MaxRowBytes {
		return 0, errRowTooLong
	}
	n, err := u.source.Read(p[:min(len(p), 4096)])
	u.pending.Write(p[:n])
	return n, err
}

// lineAt returns the line of an offset, which must not precede the previous one.
func (u *unread) lineAt(offset int64) int {
	u.line += bytes.Count(u.pending.Next(int(offset-u.offset)), []byte("\n"))
	u.offset = offset
	return u.line
}

// readDocument reads an array of objects, or a sequence of indented objects.
func readDocument(in *bufio.Reader, opt Options, visit func(Row) error) error {
	head, _ := in.Peek(in.Buffered()) // these bytes are in memory
	array := bytes.HasPrefix(bytes.TrimSpace(head), []byte("["))
	position := &unread{source: in, line: 1}
	decoder := json.NewDecoder(position)
	invalid := func(err error) error {
		if !errors.Is(err, errRowTooLong) {
			err = errors.New("the JSON that starts here is invalid") // a syntax error quotes the text
		}
		return atLine(position.lineAt(decoder.InputOffset()), err)
	}
	if array {
		if _, err := decoder.Token(); err != nil {
			return invalid(err)
		}
	}
	for decoder.More() {
		var value json.RawMessage
		if err := decoder.Decode(&value); err != nil {
			return invalid(err)
		}
		if err := visitObject(string(value), position.lineAt(decoder.InputOffset()-int64(len(value))), opt, visit); err != nil {
			return err
		}
	}
	if array {
		if _, err := decoder.Token(); err != nil {
			return invalid(err)
		}
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return invalid(err)
	}
	return nil
}

// visitObject converts one object. An unknown member stops the file, as in a header.
func visitObject(text string, line int, opt Options, visit func(Row) error) error {
	row := Row{Line: line, Size: len(text)}
	if opt.Dialect != Text {
		row.escaping = escapingOf(text, escapedJSON)
	}
	if !strings.HasPrefix(text, "{") || !json.Valid([]byte(text)) {
		row.Err = errNotJSON
		return visit(row)
	}
	var names []string
	var values []gjson.Result
	gjson.Parse(text).ForEach(func(name, value gjson.Result) bool {
		names = append(names, cmp.Or(parse.Trim(name.Str), `""`))
		values = append(values, value)
		return true
	})
	columns, err := opt.columnsOf(names)
	if err != nil {
		return atLine(line, err)
	}
	for i, col := range columns {
		if col != nil {
			row.Err = cmp.Or(row.Err, setMember(&row, col, values[i]))
			row.noteEmpty(col)
		}
	}
	return visit(row)
}

// setMember accepts a cell's forms in a string, because databases export lists and maps as text.
func setMember(row *Row, col *column, value gjson.Result) error {
	switch {
	case value.Type == gjson.Null:
		return nil
	case value.Type == gjson.String:
		return col.set(&row.Endpoint, cell{text: value.Str, quoted: true})
	case col.field(&row.Endpoint).Kind() == reflect.String && !integer.MatchString(value.Raw):
		return col.refuse(errors.New("must be a string"))
	}
	return col.set(&row.Endpoint, cell{text: value.Raw, quoted: true})
}
