package endpointfile

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var (
	// rule matches the lines that database clients draw around and below a header.
	rule = regexp.MustCompile(`^[-+|:,;\t ]*--[-+|:,;\t ]*$`)
	// rowCount matches the last line of psql, sqlcmd and mysql.
	rowCount = regexp.MustCompile(`^(\(\d+ rows?( affected)?\)|\d+ rows? in set\b.*)$`)
	// drawnControl matches how psql's table shows a control character. A tab becomes spaces up
	// to a multiple of eight columns.
	drawnControl = regexp.MustCompile(`^(.{8})*.{7} |\\(r|x[0-9A-F]{2})`)
)

// table reads the rows below a header.
type table struct {
	*header
	lines   *lineReader
	dialect Dialect
	aligned bool // it is drawn with bars and padded with spaces, and nothing is quoted
}

func readTable(lines *lineReader, opt Options, visit func(Row) error) error {
	h, err := findHeader(lines, opt)
	if err != nil {
		return err
	}
	t := table{header: h, lines: lines, dialect: opt.Dialect}
	belowHeader := lines.number + 1
	var held *Row // until the next row shows that it is complete
	for lines.next() {
		if rule.MatchString(lines.text) {
			t.aligned = t.aligned || lines.number == belowHeader && h.separator == "|"
			continue
		}
		row, cells, err := t.readRow()
		if err != nil {
			return atLine(row.Line, err)
		}
		if held != nil && t.mayContinue(held, cells) {
			held.Err = cmp.Or(held.Err, fmt.Errorf("%s: may continue on line %d; quote it", t.lastColumn().name, lines.number))
		}
		if row.Size == 0 {
			continue
		}
		if held != nil {
			if err := visit(*held); err != nil {
				return err
			}
		}
		held = &row
	}
	if err := lines.err(); err != nil || held == nil {
		return err
	}
	return visit(*held)
}

// readRow reads the row that starts at the current line, and also returns its number of cells.
// Its Size is 0 if it has no data. An error means that the next row's start is unknown.
func (t *table) readRow() (row Row, count int, err error) {
	row = Row{Line: t.lines.number, Size: len(t.lines.text)}
	if isBlank(t.lines.text) || rowCount.MatchString(t.lines.text) {
		return Row{}, 0, nil
	}
	s := splitter{separator: t.separator, quotes: !t.aligned && !t.escapes(), padded: t.spaced || t.padded}
	cells, err := s.split(t.lines.text, func() (string, bool) {
		ending := t.lines.ending
		if !t.lines.next() {
			return "", false
		}
		row.Size += len(ending) + len(t.lines.text)
		return ending + t.lines.text, row.Size <= MaxRowBytes
	})
	multiline := t.lines.number > row.Line
	switch {
	case row.Size > MaxRowBytes:
		return row, 0, fmt.Errorf("%w, or %w", errOpenQuote, errRowTooLong)
	case errors.Is(err, errOpenQuote), err != nil && multiline:
		return row, 0, err
	case err != nil:
		row.Err = err
	case t.isEmpty(cells), t.repeatedBy(cells):
		return Row{}, 0, nil
	case namesColumns(cells):
		return row, 0, errors.New("a second header has other columns; import each table separately")
	case t.aligned && t.continuesRow(cells):
		return row, 0, errors.New("a value seems to span lines, which an aligned table cannot hold; export CSV instead")
	case len(cells) != len(t.columns):
		row.Err = fmt.Errorf("the header has %d columns, but the row has %d; quote values that contain the separator or a line break", len(t.columns), len(cells))
		if multiline {
			return row, 0, row.Err
		}
	default:
		t.fill(&row, cells)
	}
	return row, len(cells), nil
}

func (t *table) escapes() bool { return t.separator == "\t" && t.dialect == SQL }

// drawnByPsql tells psql's aligned table from mysql's, which has a border.
func (t *table) drawnByPsql() bool { return t.aligned && t.names[0] != "" }

// isEmpty reports whether a row has no data. In psql's table, such a line is a value's last line.
func (t *table) isEmpty(cells []cell) bool {
	return !t.drawnByPsql() && !slices.ContainsFunc(cells, func(c cell) bool { return !isBlank(c.text) })
}

func (t *table) lastColumn() *column { return t.columns[len(t.columns)-1] }

// mayContinue reports whether a row's last cell is a secret that may go on in the next line,
// which has that many cells. After a backslash, even an empty line may be a part of it.
func (t *table) mayContinue(row *Row, cells int) bool {
	last := t.lastColumn()
	if last == nil || !last.isSecret() {
		return false
	}
	return cells == 1 || cells == 0 && strings.HasSuffix(last.field(&row.Endpoint).String(), `\`)
}

// mayNotQuote reports whether a quoted text could come from a program that never quotes, such as
// psql -A or sqlite3. One that does would have needed no quotes here, or quoted the header too.
func (t *table) mayNotQuote(text string) bool {
	if t.quoted || t.separator != "|" && t.separator != "\t" {
		return false
	}
	return !strings.ContainsAny(text, t.separator+"\",; \r\n")
}

// continuesRow reports whether a line of an aligned table has the rest of a value. psql leaves
// the other cells empty, and mysql omits them.
func (t *table) continuesRow(cells []cell) bool {
	return len(cells) < len(t.columns) || isBlank(cells[slices.Index(t.columns, knownColumns["uid"])].text)
}

func (t *table) fill(row *Row, cells []cell) {
	for i, c := range cells {
		var err error
		if col := t.columns[i]; col != nil {
			err = t.fillColumn(row, col, c, i)
			row.noteEmpty(col)
		} else if !t.ignored[i] && !isBlank(c.text) {
			err = fmt.Errorf("column %d has a value but no name; name it, or add --ignore-columns %[1]d", i+1)
		}
		row.Err = cmp.Or(row.Err, err)
	}
}

// fillColumn removes the table's padding and escapes from a cell, and sets its field.
func (t *table) fillColumn(row *Row, col *column, c cell, position int) error {
	c.dialect = t.dialect
	switch {
	case c.quoted:
	case t.aligned:
		c.text = strings.TrimRight(strings.TrimPrefix(c.text, " "), " ")
		if !t.drawnByPsql() { // mysql always writes NULL
			c.dialect = cmp.Or(c.dialect, SQL)
		}
	case t.spaced && position > 0:
		c.text = strings.TrimPrefix(c.text, " ")
	}
	if !c.quoted && t.padded && col.isSecret() && strings.Trim(c.text, " ") != c.text {
		return col.refuse(errors.New("has spaces around it that may be padding; export it as CSV, in quotes"))
	}
	if c.quoted && col.isSecret() && t.mayNotQuote(c.text) {
		return col.refuse(errors.New("has quotes around it that may be part of it; export it as CSV or JSON"))
	}
	var err error
	switch {
	case t.escapes():
		c, err = decodeEscapes(c)
	case t.dialect == Text:
	case t.separator == "\t" && !c.quoted && escape.MatchString(c.text):
		err = errors.New("has a backslash that may be an escape; add --dialect sql if COPY or mysql without --raw wrote the file, and otherwise --dialect text")
	case !t.aligned:
		row.escaping = max(row.escaping, c.escaping())
	case t.drawnByPsql() && col.isSecret() && drawnControl.MatchString(c.text):
		err = errors.New("may have a control character that the table has rewritten; export it as CSV, or add --dialect text if this is its text")
	}
	if err := cmp.Or(err, checkUndamaged(col, c)); err != nil {
		return col.refuse(err)
	}
	return col.set(&row.Endpoint, c)
}

var (
	// damaged matches what a spreadsheet leaves of text that it took for a number or a formula.
	damaged = regexp.MustCompile(`^(-?\d([.,]\d+[eE][+-]?|[eE]\+)\d+|#(NAME\?|VALUE!|REF!|NUM!|N/A|ERROR!)|="[^"]*")$`)
	// formatted matches a whole number with decimals or thousands separators.
	formatted = regexp.MustCompile(`^(\d+[.,]0+|\d{1,3}([.,]\d{3})+)$`)
	// hexBytes matches PostgreSQL's form of a bytea.
	hexBytes = regexp.MustCompile(`^\\x([0-9a-f]{2})+$`)
)

// checkUndamaged refuses an identifier or a secret that the exporting program has rewritten.
func checkUndamaged(col *column, c cell) error {
	switch {
	case !col.isSecret() && !col.identifies():
	case damaged.MatchString(strings.TrimSpace(c.text)):
		return errors.New("a spreadsheet has turned it into a number or a formula; export the column as text")
	case c.dialect != Text && formatted.MatchString(strings.TrimSpace(c.text)):
		return errors.New("looks like a formatted number; export the column as text, or add --dialect text if this is its text")
	case c.dialect != Text && hexBytes.MatchString(c.text):
		return errors.New("looks like binary data in hex; export it as text, or add --dialect text if this is its text")
	}
	return nil
}
