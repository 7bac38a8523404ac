package postgres

import (
	"encoding/binary"
	"slices"

	"github.com/jackc/pgx/v5/pgtype"
)

// registerArrayCodecs speeds up the array parameters that carry batches of events
// and outcomes. pgx's own encoder allocates for each element and grows its buffer
// in small steps, which copies event data several times.
func registerArrayCodecs(m *pgtype.Map) {
	be := binary.BigEndian
	registerArray(m, pgtype.Int8ArrayOID, func(int64) int { return 8 },
		func(buf []byte, v int64) []byte { return be.AppendUint64(buf, uint64(v)) })
	registerArray(m, pgtype.Int4ArrayOID, func(int32) int { return 4 },
		func(buf []byte, v int32) []byte { return be.AppendUint32(buf, uint32(v)) })
	registerArray(m, pgtype.Int2ArrayOID, func(int16) int { return 2 },
		func(buf []byte, v int16) []byte { return be.AppendUint16(buf, uint16(v)) })
	registerArray(m, pgtype.UUIDArrayOID, func(v [16]byte) int { return len(v) },
		func(buf []byte, v [16]byte) []byte { return append(buf, v[:]...) })
	registerArray(m, pgtype.TextArrayOID, func(v string) int { return len(v) },
		func(buf []byte, v string) []byte { return append(buf, v...) })
	registerArray(m, pgtype.ByteaArrayOID, byteaLength,
		func(buf, v []byte) []byte { return append(buf, v...) })
}

// nullLength is the length that marks a NULL element.
const nullLength = -1

func byteaLength(v []byte) int {
	if v == nil {
		return nullLength
	}
	return len(v)
}

func registerArray[T any](m *pgtype.Map, oid uint32, length func(T) int, write func([]byte, T) []byte) {
	t, ok := m.TypeForOID(oid)
	if !ok {
		return
	}
	if standard, ok := t.Codec.(*pgtype.ArrayCodec); ok {
		m.RegisterType(&pgtype.Type{Name: t.Name, OID: oid, Codec: &sliceCodec[T]{standard, length, write}})
	}
}

// sliceCodec encodes a []T in the binary array format and leaves all other
// values, and decoding, to pgx.
type sliceCodec[T any] struct {
	*pgtype.ArrayCodec
	length func(T) int
	write  func([]byte, T) []byte
}

func (c *sliceCodec[T]) PlanEncode(m *pgtype.Map, oid uint32, format int16, value any) pgtype.EncodePlan {
	if _, ok := value.([]T); ok && format == pgtype.BinaryFormatCode {
		return c
	}
	return c.ArrayCodec.PlanEncode(m, oid, format, value)
}

func (c *sliceCodec[T]) Encode(value any, buf []byte) ([]byte, error) {
	elements, _ := value.([]T) // checked by PlanEncode
	if elements == nil {
		return nil, nil // NULL
	}
	size, hasNull := 0, uint32(0)
	for _, e := range elements {
		n := c.length(e)
		if n == nullLength {
			n, hasNull = 0, 1
		}
		size += 4 + n
	}
	const dimensions, lowerBound = 1, 1
	header := [...]uint32{dimensions, hasNull, c.ElementType.OID, uint32(len(elements)), lowerBound}
	buf = slices.Grow(buf, 4*len(header)+size)
	for _, field := range header {
		buf = binary.BigEndian.AppendUint32(buf, field)
	}
	for _, e := range elements {
		buf = c.write(binary.BigEndian.AppendUint32(buf, uint32(c.length(e))), e)
	}
	return buf, nil
}
