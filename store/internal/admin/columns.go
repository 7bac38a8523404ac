package admin

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
)

// columns pairs column names with the fields of one value. A field is a scan
// destination (see Tx), and is also the source when the column is written.
type columns []column

type column struct {
	name  string
	field any
}

// Encoded is a field that is stored as text in a format of its own.
type Encoded struct {
	Encode func() (string, error)
	// Decode reads a column. If the column is NULL, it sets the field to its zero value.
	Decode func(text string, null bool) error
}

// ScanNull sets a scan destination (see Tx) to its zero value.
func ScanNull(dest any) error {
	switch d := dest.(type) {
	case *string:
		*d = ""
	case *int:
		*d = 0
	case *int64:
		*d = 0
	case *bool:
		*d = false
	case *[]byte:
		*d = nil
	case *[]string:
		*d = nil
	case *time.Time:
		*d = time.Time{}
	case Encoded:
		return d.Decode("", true)
	default:
		return fmt.Errorf("cannot scan NULL into a %T", dest)
	}
	return nil
}

func setZero[T any](field *T) {
	var zero T
	*field = zero
}

// encoded stores *field with a format function and its inverse.
func encoded[T any](field *T, format func(T) string, parse func(string) (T, error)) Encoded {
	return Encoded{
		Encode: func() (string, error) { return format(*field), nil },
		Decode: func(text string, null bool) (err error) {
			if null {
				setZero(field)
				return nil
			}
			*field, err = parse(text)
			return err
		},
	}
}

// asJSON stores *field as JSON. Nil and empty values are stored as "" and read as nil.
func asJSON[T any](field *T) Encoded {
	return Encoded{
		Encode: func() (string, error) {
			b, err := json.Marshal(*field)
			if text := string(b); text != "null" && text != "{}" && text != "[]" {
				return text, err
			}
			return "", nil
		},
		Decode: func(text string, null bool) error {
			if null {
				setZero(field)
				return nil
			}
			if text == "" {
				return nil
			}
			return json.Unmarshal([]byte(text), field)
		},
	}
}

// of qualifies the names with a table alias.
func (cs columns) of(alias string) columns {
	cs = slices.Clone(cs)
	for i := range cs {
		cs[i].name = alias + "." + cs[i].name
	}
	return cs
}

func (cs columns) without(names []string) columns {
	return slices.DeleteFunc(slices.Clone(cs), func(c column) bool { return slices.Contains(names, c.name) })
}

func (cs columns) names() string {
	names := make([]string, len(cs))
	for i, c := range cs {
		names[i] = c.name
	}
	return strings.Join(names, ", ")
}

// bind adds the fields' values to q and returns their placeholders.
func (cs columns) bind(q *Query) (string, error) {
	params := make([]string, len(cs))
	for i, c := range cs {
		if e, ok := c.field.(Encoded); ok {
			text, err := e.Encode()
			if err != nil {
				return "", err
			}
			c.field = &text
		}
		params[i] = q.Arg(reflect.ValueOf(c.field).Elem().Interface())
	}
	return strings.Join(params, ", "), nil
}

// insert writes a row with the given ON CONFLICT action, and reports whether it did.
func (cs columns) insert(tx Tx, table, onConflict string) (bool, error) {
	var q Query
	values, err := cs.bind(&q)
	if err != nil {
		return false, err
	}
	n, err := tx.Exec(`INSERT INTO surehook.`+table+` (`+cs.names()+`) VALUES (`+values+`) ON CONFLICT `+onConflict, q.Args...)
	return n > 0, err
}

// create inserts a row, or fails with a conflict that says what already exists.
func (cs columns) create(tx Tx, table, what string) error {
	inserted, err := cs.insert(tx, table, `DO NOTHING`)
	if err == nil && !inserted {
		return surehook.Errorf(surehook.Conflict, "%s already exists", what)
	}
	return err
}

// update sets two or more columns of the row with the given key.
func (cs columns) update(tx Tx, table string, key int64) error {
	q := Query{Args: []any{key}}
	values, err := cs.bind(&q)
	if err != nil {
		return err
	}
	_, err = tx.Exec(`UPDATE surehook.`+table+` SET (`+cs.names()+`) = (`+values+`) WHERE key = $1`, q.Args...)
	return err
}

// upsert inserts a row of cs and mutable. If the unique column conflicts, it
// updates only the mutable columns.
func (cs columns) upsert(tx Tx, table, unique string, mutable columns) error {
	_, err := slices.Concat(cs, mutable).insert(tx, table, `(`+unique+`) DO UPDATE SET (`+mutable.names()+`) = (`+mutable.of("excluded").names()+`)`)
	return err
}
