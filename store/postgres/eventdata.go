package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/compression"
	"github.com/surehook/surehook/store/internal/row"
)

// SQL for the data of the event e, which dataTargets reads, and for the size of that data as it was published.
const (
	eventData     = `e.original_size, e.data`
	eventDataSize = `CASE WHEN e.data IS NULL THEN 0 ELSE greatest(e.original_size, octet_length(e.data)) END`
)

// Lists and searches read event rows without their data, and slow down as the rows widen.
// PostgreSQL moves data to the TOAST table only if the row exceeds 2 KB, and a typical
// event compresses to a little less. Such a row therefore gets padding that takes it over
// the limit. PostgreSQL compresses the padding to about 40 bytes, and then moves the data,
// because the row still exceeds its partition's toast_tuple_target.
const (
	inlineBytes = `1024`
	// eventPadding is an expression over the columns data and original_size.
	eventPadding = `CASE WHEN original_size > 0 AND octet_length(data) BETWEEN ` + inlineBytes + ` AND 2047 THEN repeat(' ', 2048) ELSE '' END`
	// eventStorage is set on each partition, because a partitioned table cannot pass it on.
	eventStorage = `toast_tuple_target=` + inlineBytes
)

// storedAbout is NULL for a compressed event, which an older release cannot scan. A node of that release
// that was frozen past its lease still serves reads, and would otherwise return the compressed bytes.
const storedAbout = `CASE WHEN original_size > 0 THEN NULL ELSE coalesce(about, '') END`

// dataTargets returns the destinations for eventData.
func dataTargets(to *surehook.Event) []any {
	data := &intoData{to: to}
	return []any{&data.originalSize, data}
}

// intoData decompresses event data. The column before it sets originalSize.
type intoData struct {
	originalSize int
	to           *surehook.Event
}

func (i *intoData) ScanBytes(stored []byte) error {
	i.to.Data = nil
	if stored != nil {
		row.DecodeData(i.to, stored, i.originalSize)
	}
	return nil
}

// encodedEvent holds the results of the work that grows with an event's size.
type encodedEvent struct {
	hash [16]byte
	data compression.Stored // zero if compression was not tried
}

// encodeEvents runs on the publisher's goroutine, so that a transaction does not wait for it.
func encodeEvents(items []surehook.Append, compress bool) (encoded []encodedEvent, err error) {
	encoded = make([]encodedEvent, len(items))
	for i := range items {
		e := items[i].Event
		encoded[i].hash = e.ContentHash()
		if !compress || e.About != "" { // see storedAbout
			continue
		}
		if encoded[i].data, err = compression.Compress(e.Data); err != nil {
			return nil, err
		}
	}
	return encoded, nil
}

// startCompressing adopts the format of compressed events, unless an older node is registered.
// It must be repeated in each incarnation, because a failover can lose the adoption.
func (s *Store) startCompressing(ctx context.Context) error {
	in := s.incarnation.Load()
	if in.compresses.Load() {
		return nil
	}
	inUse, err := s.adoptFormat(ctx, formatCompressedEvents)
	if err != nil {
		return err
	}
	waited := in.awaitsOlderNode.Swap(!inUse)
	switch {
	case inUse && waited:
		s.log.Info("new events are now stored compressed")
	case !inUse && !waited:
		s.log.Info("new events are stored uncompressed while a node of an older release is registered")
	}
	in.compresses.Store(inUse)
	return nil
}

// updateEventStorage gives eventStorage to the current and future partitions that an older release has created.
func (s *Store) updateEventStorage(ctx context.Context) error {
	err := withConnection(ctx, namedSession(s.connConfig(), "surehook partitions"), func(conn *pgx.Conn) error {
		today := partition{"events", millis(s.clock.now()) / dayMs}
		names, err := collect(ctx, conn, pgx.RowTo[string], s.q(`SELECT c.oid::regclass::text FROM pg_catalog.pg_inherits i
			JOIN pg_catalog.pg_class c ON c.oid = i.inhrelid
			WHERE i.inhparent = 'surehook.events'::regclass AND c.relname >= $1 AND NOT $2 = ANY(coalesce(c.reloptions, '{}'))`),
			pgx.QueryExecModeExec, today.name(), eventStorage)
		if err != nil {
			return err
		}
		for _, name := range names {
			if _, err := conn.Exec(ctx, fmt.Sprintf(`%s; ALTER TABLE %s SET (%s); COMMIT`, beginSchemaChange, name, eventStorage)); err != nil {
				return err
			}
		}
		return nil
	})
	return wrap(err)
}
