package outbox

import (
	"fmt"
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
	id      int64
	created string // opaque
	key     string // tells the row from a later one that has reused its number
	size    int    // of the event, in bytes
	event   []byte // shorter than size if it has not been read
	reason  string // for the column error; empty if the row is to be deleted
}

func newRow(id int64, created string) row {
	return row{id: id, created: created, key: strconv.FormatInt(id, 10) + " " + created}
}

// envelope determines the ID of the row's event, so it must never change. The digest
// covers a number that a restore has reused together with its time. It need not be
// cryptographic for that, and SHA-256 would take a tenth of a row's CPU time.
func (r *row) envelope() source.Envelope {
	return source.Envelope{
		Identity: r.key + " " + strconv.FormatUint(xxhash.Sum64(r.event), 16),
		Time:     parseTime(r.created),
		Block:    r.created + " " + strconv.FormatInt(r.id/blockRows, 10),
	}
}

func position(t source.Table, id int64) string { return t.String() + "/" + strconv.FormatInt(id, 10) }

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
