package kit

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/rivo/uniseg"
)

// Cell is one value in a table.
type Cell struct {
	Text   string // Table escapes it
	Label  string // if set, replaces Text on a terminal
	Brief  string // if set, replaces Text on a terminal that is too narrow for the table
	Colour Colour // used only on a terminal
	Right  bool   // aligned right, as numbers are
}

// Text returns a plain cell.
func Text(s string) Cell { return Cell{Text: s} }

// Count returns a right-aligned cell with a number.
func Count[T int | int64](n T) Cell { return Cell{Text: fmt.Sprint(n), Right: true} }

const (
	columnGap = "  "
	noValue   = "–"
)

// column is a table's column, with escaped texts.
type column struct {
	position int
	head     string
	cells    []Cell
}

func (c *column) width() int {
	width := uniseg.StringWidth(c.head)
	for _, cell := range c.cells {
		width = max(width, uniseg.StringWidth(cell.Text))
	}
	return width
}

// table is the layout of a header and rows. Only a terminal's table has more than columns.
type table struct {
	rows    int
	columns []*column
	below   []*column // shown on lines of their own, below each row
	omitted []*column // named once, below the table
}

// Table writes a header and rows, in aligned columns two spaces apart. On a terminal, it adapts
// them to the width as Fit describes. Other output has every column in full.
func (o *Output) Table(head []string, rows [][]Cell) error { return o.FitTable(head, rows, Fit{}) }

// FitTable is Table with a choice of the columns that give way on a terminal.
func (o *Output) FitTable(head []string, rows [][]Cell, fit Fit) error {
	t := &table{rows: len(rows)}
	for i, name := range head {
		c := &column{position: i, head: name}
		for _, row := range rows {
			cell := row[i]
			if cell.Label != "" {
				cell.Text = o.Wording(cell.Text, cell.Label)
			}
			cell.Text = OneLine(cell.Text)
			c.cells = append(c.cells, cell)
		}
		t.columns = append(t.columns, c)
	}
	if o.terminal && len(rows) > 0 {
		t.fit(o.width, fit)
	}
	_, err := io.WriteString(o.W, strings.Join(o.tableLines(t), "\n")+"\n")
	return err
}

func (o *Output) tableLines(t *table) []string {
	var widths []int
	var head []Cell
	for _, c := range t.columns {
		widths = append(widths, c.width())
		head = append(head, Cell{Text: c.head, Colour: Bold, Right: t.rows > 0 && c.cells[0].Right})
	}
	lines := []string{o.alignRow(head, widths)}
	for i := range t.rows {
		var row []Cell
		for _, c := range t.columns {
			row = append(row, c.cells[i])
		}
		lines = append(lines, o.alignRow(row, widths))
		for _, c := range t.below {
			if !isEmpty(c.cells[i]) {
				lines = append(lines, o.tableNote(columnGap, strings.ToLower(c.head)+": "+c.cells[i].Text)...)
			}
		}
	}
	return slices.Concat(lines, o.omittedLines(t.omitted))
}

func (o *Output) alignRow(row []Cell, widths []int) string {
	texts := make([]string, len(row))
	for i, c := range row {
		padding := strings.Repeat(" ", widths[i]-uniseg.StringWidth(c.Text))
		if c.Right {
			texts[i] = padding + o.tint(c.Colour, c.Text)
		} else {
			texts[i] = o.tint(c.Colour, c.Text) + padding
		}
	}
	return strings.TrimRight(strings.Join(texts, columnGap), " ")
}

// omittedLines gives the value of each omitted column that has only one, and names the others.
func (o *Output) omittedLines(omitted []*column) []string {
	var repeated, hidden, lines []string
	for _, c := range omitted {
		if c.repeats() {
			repeated = append(repeated, strings.ToLower(c.head)+" "+c.cells[0].Text)
		} else {
			hidden = append(hidden, c.head)
		}
	}
	if len(repeated) > 0 {
		lines = o.tableNote("", "In every row: "+strings.Join(repeated, ", "))
	}
	if len(hidden) > 0 {
		lines = append(lines, o.tableNote("", "Not shown: "+strings.Join(hidden, ", ")+". Widen the terminal, or use --json.")...)
	}
	return lines
}

// tableNote wraps and dims text that accompanies the rows.
func (o *Output) tableNote(indent, text string) []string {
	lines := Wrap(text, o.width-len(indent))
	for i, line := range lines {
		lines[i] = indent + o.tint(Dim, line)
	}
	return lines
}
