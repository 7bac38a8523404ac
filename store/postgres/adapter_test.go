package postgres

import (
	"reflect"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/admin"
)

func TestQueryReadsNullAsZero(t *testing.T) {
	s := reopenable(t, migrated(t), Options{})()
	const sql = `SELECT 1, 'text', 3, 4::bigint, true, 'b'::bytea, '["item"]', 5::bigint, 'encoded', ARRAY[6::bigint], 0, 'data'::bytea
		UNION ALL SELECT 2, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL ORDER BY 1`
	type values struct {
		Text    string
		Int     int
		Int64   int64
		Bool    bool
		Bytes   []byte
		List    []string
		Time    time.Time
		Encoded string
		Keys    []int64
		Data    []byte
	}
	var position int
	var v values
	encoded := admin.Encoded{Decode: func(text string, null bool) error {
		v.Encoded = text
		if null != (text == "") {
			t.Errorf("Decode got %q and null = %t, want null only without text", text, null)
		}
		return nil
	}}
	dest := []any{&position, &v.Text, &v.Int, &v.Int64, &v.Bool, &v.Bytes, &v.List, &v.Time, encoded, &v.Keys}
	var event surehook.Event
	dest = append(dest, dataTargets(&event)...)
	var rows []values
	err := adminDB{s}.Read(t.Context(), func(tx admin.Tx) error {
		rows = nil
		return tx.Query(sql, nil, dest, func() {
			v.Data = event.Data
			rows = append(rows, v)
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	want := []values{{"text", 3, 4, true, []byte("b"), []string{"item"}, at(5), "encoded", []int64{6}, []byte("data")}, {}}
	if !reflect.DeepEqual(rows, want) {
		t.Errorf("got the rows %+v, want %+v", rows, want)
	}
}

// The subquery for the first version beyond the page is NULL here.
func TestFeedReturnsChangesThatFitInAPage(t *testing.T) {
	s := reopenable(t, migrated(t), Options{})()
	feed := admin.NewShared(adminDB{s})
	for _, id := range []string{"whk_first", "whk_second"} {
		since, err := feed.ConfigVersion(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if err := s.CreateEndpoint(t.Context(), &surehook.Endpoint{ID: id}, 0, nil); err != nil {
			t.Fatal(err)
		}
		var changed []string
		_, err = feed.VisitChanges(t.Context(), since, func(page []*surehook.Endpoint) {
			for _, e := range page {
				changed = append(changed, e.ID)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(changed, []string{id}) {
			t.Errorf("got the changed endpoints %v, want only %s", changed, id)
		}
	}
}
