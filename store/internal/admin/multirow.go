package admin

import (
	"strconv"
	"strings"
)

// rowsPerStatement lists the sizes of multi-row statements, in descending order. The stores
// cache every statement that they prepare, so there must be few sizes.
var rowsPerStatement = []int{50, 10, 1}

// eachChunk divides n rows into ranges with those sizes.
func eachChunk(n int, f func(from, to int) error) error {
	from := 0
	for _, size := range rowsPerStatement {
		for ; n-from >= size; from += size {
			if err := f(from, from+size); err != nil {
				return err
			}
		}
	}
	return nil
}

// insertRows inserts rows that have the same columns. suffix follows the VALUES clause.
func insertRows(tx Tx, table string, rows []columns, suffix string) error {
	return eachChunk(len(rows), func(from, to int) error {
		var q Query
		var tuples []string
		for _, row := range rows[from:to] {
			values, err := row.bind(&q)
			if err != nil {
				return err
			}
			tuples = append(tuples, `(`+values+`)`)
		}
		_, err := tx.Exec(`INSERT INTO surehook.`+table+` (`+rows[from].names()+`) VALUES `+strings.Join(tuples, ", ")+suffix, q.Args...)
		return err
	})
}

// replacing returns the suffix with which insertRows updates cs if the unique column conflicts.
func (cs columns) replacing(unique string) string {
	return ` ON CONFLICT (` + unique + `) DO UPDATE SET (` + cs.names() + `) = (` + cs.of("excluded").names() + `)`
}

// selectEach evaluates an integer expression for each row, whose values are v.column2 and
// the following columns. NULL gives 0.
func selectEach(tx Tx, expression string, rows [][]string) ([]int64, error) {
	return selectEachOr[int64](tx, expression, `0`, rows)
}

// selectEachOr is selectEach for any type. NULL gives the SQL value otherwise.
func selectEachOr[T any](tx Tx, expression, otherwise string, rows [][]string) ([]T, error) {
	results := make([]T, len(rows))
	return results, eachChunk(len(rows), func(from, to int) error {
		var q Query
		var tuples []string
		for i, row := range rows[from:to] {
			values := []string{strconv.Itoa(i)}
			for _, value := range row {
				values = append(values, q.Arg(value))
			}
			tuples = append(tuples, `(`+strings.Join(values, ", ")+`)`)
		}
		var i int
		var result T
		return tx.Query(`SELECT v.column1, coalesce(`+expression+`, `+otherwise+`) FROM (VALUES `+strings.Join(tuples, ", ")+`) v`,
			q.Args, []any{&i, &result}, func() { results[from+i] = result })
	})
}
