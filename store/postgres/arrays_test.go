package postgres

import (
	"reflect"
	"testing"

	"github.com/jackc/pgx/v5/pgtype"
)

func TestArrayCodecsMatchPgx(t *testing.T) {
	standard, custom := pgtype.NewMap(), pgtype.NewMap()
	registerArrayCodecs(custom)
	for oid, values := range map[uint32][]any{
		pgtype.Int8ArrayOID:  {[]int64(nil), []int64{}, []int64{0, -1, 1 << 62}, []int{1}},
		pgtype.Int4ArrayOID:  {[]int32{0, -1, 1 << 30}, []int64{1}},
		pgtype.Int2ArrayOID:  {[]int16(nil), []int16{0, -1, 1 << 14}},
		pgtype.UUIDArrayOID:  {[][16]byte{{}, {1, 15: 255}}},
		pgtype.TextArrayOID:  {[]string(nil), []string{}, []string{"", "é", "NULL"}},
		pgtype.ByteaArrayOID: {[][]byte{{0, 255}, {}}, [][]byte{nil, {1}}},
	} {
		for _, value := range values {
			for _, format := range []int16{pgtype.BinaryFormatCode, pgtype.TextFormatCode} {
				want, wantErr := standard.Encode(oid, format, value, []byte("prefix"))
				got, err := custom.Encode(oid, format, value, []byte("prefix"))
				if err != nil || wantErr != nil || !reflect.DeepEqual(got, want) {
					t.Errorf("%#v: got %x, %v; want %x, %v", value, got, err, want, wantErr)
				}
			}
		}
	}
}
