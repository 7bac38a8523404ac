package postgres

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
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

// storedAbout is NULL for a compressed event, as releases 1.1 to 1.3 store it.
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
func encodeEvents(items []storage.Append) (encoded []encodedEvent, err error) {
	encoded = make([]encodedEvent, len(items))
	for i := range items {
		e := items[i].Event
		encoded[i].hash = e.ContentHash()
		if e.About != "" { // see storedAbout
			continue
		}
		if encoded[i].data, err = compression.Compress(e.Data); err != nil {
			return nil, err
		}
	}
	return encoded, nil
}
