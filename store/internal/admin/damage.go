package admin

import (
	"encoding/json"
	"log/slog"
	"strings"
	"sync"

	"github.com/surehook/surehook/store/internal/row"
)

// Damage identifies a stored value that cannot be decoded.
type Damage struct{ Table, ID, Column string }

// maxLoggedDamage bounds the memory of a DamageLog, and the lines that it writes.
const maxLoggedDamage = 1000

// DamageLog logs each damaged value once. The zero value is ready to use.
type DamageLog struct {
	mu     sync.Mutex
	logged map[Damage]bool
}

// Note logs d, unless it is known or the limit has been reached.
func (l *DamageLog) Note(log *slog.Logger, d Damage) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.logged[d] || len(l.logged) == maxLoggedDamage {
		return
	}
	if l.logged == nil {
		l.logged = map[Damage]bool{}
	}
	l.logged[d] = true
	log.Error("a stored value is damaged and cannot be decoded", "table", d.Table, "id", d.ID, "column", d.Column)
}

// tolerant returns the scan destination of a column. A value that cannot be decoded leaves
// the field empty, and adds the column's name to damaged.
func tolerant(name string, field any, damaged *[]string) any {
	if list, ok := field.(*[]string); ok {
		field = encoded(list, row.List, row.ParseList)
	}
	strict, ok := field.(Encoded)
	if !ok {
		return field
	}
	return Encoded{Decode: func(text string, null bool) error {
		if strict.Decode(text, null) == nil {
			return nil
		}
		*damaged = append(*damaged, unqualified(name))
		return strict.Decode("", true)
	}}
}

func unqualified(column string) string { return column[strings.IndexByte(column, '.')+1:] }

// A check reports whether a column of the current row is sound. field is its scan destination.
type check func(tx Tx, column int, field any) bool

// isNumber is for a column whose zero value would grant access or lose data.
func isNumber(tx Tx, column int, _ any) bool { return !tx.Mistyped(column) }

// isJSON is for a document that responses include as it is. It may be empty.
func isJSON(_ Tx, _ int, field any) bool {
	text := *field.(*[]byte)
	return len(text) == 0 || json.Valid(text)
}

// failedChecks returns the names of the current row's columns that fail the source's checks.
func (s source[T]) failedChecks(tx Tx, all columns) (damaged []string) {
	if s.checks == nil {
		return nil
	}
	for i, c := range all {
		name := unqualified(c.name)
		if sound := s.checks[name]; sound != nil && !sound(tx, i, c.field) {
			damaged = append(damaged, name)
		}
	}
	return damaged
}

// noteDamage passes the damaged columns of a value to the source's hook, and logs them.
func (s source[T]) noteDamage(tx Tx, v *T, damaged []string) {
	table, _, _ := strings.Cut(s.from, " ")
	for _, column := range damaged {
		tx.NoteDamage(Damage{Table: table, ID: s.damaged(v, column), Column: column})
	}
}
