package kit

import (
	"cmp"
	"slices"
)

// Fit names the columns that give way if a table is wider than the terminal.
//
// A terminal never shows a column that is empty in every row. These steps follow, each only while
// the table is too wide: Below moves, cells take their Brief text, columns of Omit go, columns of
// Shorten are cut, and the last columns move below their rows. A column that Fit does not name is
// therefore never cut or hidden, so an ID can always be copied.
type Fit struct {
	Below   string   // an explanation, which is shown in full below its row
	Omit    []string // details, the least useful first; those with one value in every row go first
	Shorten []string // free text, which may end in an ellipsis
}

// shortestText is the width below which free text is not cut.
const shortestText = 28

func (t *table) fit(width int, fit Fit) {
	first := t.columns[0]
	t.columns = slices.DeleteFunc(t.columns, func(c *column) bool { return c != first && c.empty() })
	if t.width(nil) > width {
		t.below = t.remove(fit.Below)
	}
	if t.width(nil) > width {
		t.useBriefTexts()
	}
	for _, name := range t.omissionOrder(fit.Omit) {
		if t.width(fit.Shorten) > width {
			t.omitted = append(t.omitted, t.remove(name)...)
		}
	}
	for len(t.columns) > 1 && t.width(fit.Shorten) > width {
		last := len(t.columns) - 1
		t.below = slices.Insert(t.below, 0, t.columns[last])
		t.columns = t.columns[:last]
	}
	t.restore(fit.Shorten, width)
	t.shorten(fit.Shorten, t.width(nil)-width)
}

// width returns the table's width if the named columns were cut as far as they may be.
func (t *table) width(shortened []string) int {
	total := len(columnGap) * (len(t.columns) - 1)
	for _, c := range t.columns {
		if slices.Contains(shortened, c.head) {
			total += min(c.width(), shortestText)
		} else {
			total += c.width()
		}
	}
	return total
}

// remove takes a column out of the table and returns it. It returns nothing for an unknown name.
func (t *table) remove(name string) []*column {
	i := slices.IndexFunc(t.columns, func(c *column) bool { return c.head == name })
	if i < 0 || name == "" {
		return nil
	}
	removed := t.columns[i]
	t.columns = slices.Delete(t.columns, i, i+1)
	return []*column{removed}
}

// restore puts back the omitted columns for which later steps have made room.
func (t *table) restore(shortened []string, width int) {
	for i, c := range slices.Backward(slices.Clone(t.omitted)) {
		t.columns = append(t.columns, c)
		if t.width(shortened) > width {
			t.columns = t.columns[:len(t.columns)-1]
		} else {
			t.omitted = slices.Delete(t.omitted, i, i+1)
		}
	}
	slices.SortFunc(t.columns, func(a, b *column) int { return a.position - b.position })
}

func (t *table) useBriefTexts() {
	for _, c := range t.columns {
		for i, cell := range c.cells {
			c.cells[i].Text = cmp.Or(cell.Brief, cell.Text)
		}
	}
}

// omissionOrder puts the repeated columns first, because omitting them loses nothing.
func (t *table) omissionOrder(names []string) []string {
	var repeated, others []string
	for _, name := range names {
		if slices.ContainsFunc(t.columns, func(c *column) bool { return c.head == name && c.repeats() }) {
			repeated = append(repeated, name)
		} else {
			others = append(others, name)
		}
	}
	return slices.Concat(repeated, others)
}

// shorten takes up to excess characters from the named columns, always from the widest one.
func (t *table) shorten(names []string, excess int) {
	var columns []*column
	var widths []int
	for _, c := range t.columns {
		if slices.Contains(names, c.head) {
			columns = append(columns, c)
			widths = append(widths, c.width())
		}
	}
	if len(columns) == 0 {
		return
	}
	for range excess {
		if widest := slices.Max(widths); widest > shortestText {
			widths[slices.Index(widths, widest)]--
		}
	}
	for i, c := range columns {
		for row, cell := range c.cells {
			c.cells[row].Text = shorten(cell.Text, widths[i])
		}
	}
}

func isEmpty(c Cell) bool { return c.Text == "" || c.Text == noValue }

func (c *column) empty() bool {
	return !slices.ContainsFunc(c.cells, func(cell Cell) bool { return !isEmpty(cell) })
}

// repeats reports whether every row has the same text.
func (c *column) repeats() bool {
	return !slices.ContainsFunc(c.cells, func(cell Cell) bool { return cell.Text != c.cells[0].Text })
}
