package kit

import (
	"iter"

	"github.com/spf13/cobra"
)

// MoreRows is the message for a list that --limit has cut.
const MoreRows = "more rows; use --limit 0 to list all"

// Listing describes how List prints items of type T.
type Listing[T any] struct {
	Limit int            // the value of --limit; 0: all
	Head  []string       // the column names
	Row   func(T) []Cell // formats one item
	Fit   Fit            // the columns that give way on a narrow terminal
	None  string         // the message for an empty list
}

// List prints items as JSON lines or a table. It says on standard error if there are none, or
// more than the limit. To find out, it reads one more item: request pages of PageSize.
func List[T any](c *CLI, seq iter.Seq2[T, error], l Listing[T]) error {
	var rows [][]Cell
	n := 0
	more := false
	for v, err := range seq {
		if l.Limit > 0 && n == l.Limit {
			more = err == nil // the list is complete, so an error after it does not fail the command
			break
		}
		if err != nil {
			return err
		}
		n++
		if !c.JSON {
			rows = append(rows, l.Row(v))
		} else if err := c.Out.Value(v); err != nil {
			return err
		}
	}
	if n == 0 {
		c.Say("%s", l.None)
		return nil
	}
	if !c.JSON {
		if err := c.Out.FitTable(l.Head, rows, l.Fit); err != nil {
			return err
		}
	}
	if more {
		c.Say(MoreRows)
	}
	return nil
}

// PageSize returns the page size with which one request also tells List whether more rows exist.
func PageSize(limit int) int {
	if limit <= 0 {
		return 0
	}
	return limit + 1
}

// Each adapts a slice for List.
func Each[T any](all []T) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for _, v := range all {
			if !yield(v, nil) {
				return
			}
		}
	}
}

// LimitFlag adds --limit to a command, with otherwise as its default.
func LimitFlag(cc *cobra.Command, limit *int, otherwise int) {
	cc.Flags().IntVar(limit, "limit", otherwise, "maximum number of rows; 0 for all")
}
