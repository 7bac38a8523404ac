package admin

import (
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
		*damaged = append(*damaged, name[strings.IndexByte(name, '.')+1:])
		return strict.Decode("", true)
	}}
}

// noteDamage passes the damaged columns of a value to the source's hook, and logs them.
func (s source[T]) noteDamage(tx Tx, v *T, damaged []string) {
	table, _, _ := strings.Cut(s.from, " ")
	for _, column := range damaged {
		tx.NoteDamage(Damage{Table: table, ID: s.damaged(v, column), Column: column})
	}
}
