package sqlite

import (
	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/compression"
	"github.com/surehook/surehook/store/internal/row"
)

// SQL for the data of the event e, which scanEventData reads, and for the size of that data as
// it was published and the stored headers. The size is NULL for an erased event.
const (
	eventData = `e.original_size, e.data`
	eventSize = `(iif(e.original_size = 0, length(e.data), e.original_size) + octet_length(e.headers))`
)

// encodedEvent is the work on an event that is done before it reaches the writer.
type encodedEvent struct {
	compression.Stored
	hash    [16]byte
	headers string
}

func encodeEvent(e *surehook.Event) (encodedEvent, error) {
	stored, err := compression.Compress(e.Data)
	return encodedEvent{Stored: stored, hash: e.ContentHash(), headers: row.EventHeaders(e)}, err
}

// exportedData is SQL for the data of the event x as it was published. It is a string instead
// of bytes if the data is damaged, so that the export can name the row.
const exportedData = `iif(x.original_size = 0, x.data, decompress(x.data, x.original_size))`

// registerDecompress defines the SQL function that exportedData uses.
func registerDecompress(c *sqlite3.Conn) error {
	return c.CreateFunction("decompress", 2, sqlite3.DETERMINISTIC|sqlite3.DIRECTONLY, func(ctx sqlite3.Context, args ...sqlite3.Value) {
		// A panic must not unwind SQLite's own frames.
		err := catchOutOfMemory(func() error {
			if data, err := compression.Decompress(args[0].RawBlob(), args[1].Int()); err == nil {
				ctx.ResultBlob(data)
			} else {
				ctx.ResultText("damaged")
			}
			return nil
		})
		if err != nil {
			ctx.ResultError(sqlite3.NOMEM)
		}
	})
}
