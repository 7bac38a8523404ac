package outbox

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/cespare/xxhash/v2"

	"github.com/surehook/surehook/internal/source"
)

const (
	maxReason = 500
	// blockRows is part of the derivation of event IDs, and must never change.
	blockRows = 256
)

// row is a row of an outbox table.
type row struct {
	number  string // the column id, which is safe to put into SQL
	id      int64  // number, but at most MaxInt64; MySQL's can be unsigned
	created string // opaque
	key     string // tells the row from a later one that has reused its number
	size    int    // of the event, in bytes
	event   []byte // shorter than size if it has not been read
	reason  string // for the column error; empty if the row is to be deleted

	localTime bool // see connection.assumesLocalTime
}

var validNumber = regexp.MustCompile(`^-?\d{1,20}$`)

// newRow takes an invalid number for 0. The setup checks ensure that a table has none.
func newRow(number, created string) row {
	id, err := strconv.ParseInt(number, 10, 64)
	if err != nil && !validNumber.MatchString(number) {
		number = "0"
	}
	return row{number: number, id: id, created: created, key: number + " " + created}
}

// envelope determines the ID of the row's event, so it must never change. The digest
// covers a number that a restore has reused together with its time. It need not be
// cryptographic for that, and SHA-256 would take a tenth of a row's CPU time.
func (r *row) envelope() source.Envelope {
	at := parseTime(r.created)
	created := r.created
	if !at.IsZero() {
		created = at.Format(time.RFC3339Nano) // the same after a migration to another type
	}
	return source.Envelope{
		Identity: r.number + " " + created + " " + strconv.FormatUint(xxhash.Sum64(r.event), 16),
		Time:     at,
		Block:    created + " " + strconv.FormatInt(r.id/blockRows, 10),
	}
}

// preview returns the message that the reader would make of the row now.
func (r *row) preview(database string) *source.Message {
	m := &source.Message{Envelope: r.envelope(), Body: r.event}
	m.OccurredAt = r.occurredAt(database, time.Now())
	return m
}

func (r *row) position(t source.Table) string { return t.String() + "/" + r.number }

// parseTime reads a time of any of the databases as UTC. It returns zero for other text.
func parseTime(text string) time.Time {
	t, err := time.Parse(time.DateTime, strings.TrimSuffix(text, "+00"))
	if err != nil {
		return time.Time{}
	}
	return t
}

// storableReason returns a text that fits the column error in any character set. A text
// that the database refuses would fail its whole batch.
func storableReason(refusal error) string {
	var b strings.Builder
	for _, r := range refusal.Error() {
		if r < unicode.MaxASCII && r >= ' ' {
			b.WriteRune(r)
		} else {
			fmt.Fprintf(&b, `\u%04x`, r)
		}
		if b.Len() > maxReason {
			return b.String()[:maxReason-len("...")] + "..."
		}
	}
	return b.String()
}
