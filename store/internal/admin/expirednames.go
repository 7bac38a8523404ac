package admin

import (
	"encoding/json"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// A delivery often expires at the moment when retention deletes its event. Its last attempt
// outlasts the event, so it has a copy of the event's names. The copy is stored in place of the
// response's headers: such an attempt has no response, and an erasure clears that column.

// eventNames is the stored form of that copy.
type eventNames struct {
	ID     string `json:"id"`
	Type   string `json:"type"`
	Tenant string `json:"tenant,omitempty"`
}

// OutlastsEvent is true for a row of attempts that has its event's names.
const OutlastsEvent = `(code = '` + string(surehook.EventUnavailable) + `' AND response_record IS NOT NULL)`

// ExpiredNames returns the ResponseRecord of the attempts that end some deliveries with a code, by
// the event's key. It has entries only for deliveries that expire: an erased event gets none.
func ExpiredNames(tx Tx, rows []storage.Delivery, code surehook.Code) (map[int64][]byte, error) {
	if code != surehook.EventUnavailable || len(rows) == 0 {
		return nil, nil
	}
	keys := make([]int64, len(rows))
	for i := range rows {
		keys[i] = rows[i].EventKey
	}
	records := make(map[int64][]byte, len(keys))
	var key int64
	var names eventNames
	err := tx.Query(`SELECT key, id, type, tenant FROM surehook.events WHERE key = ANY($1::bigint[]) AND data IS NOT NULL`,
		[]any{keys}, []any{&key, &names.ID, &names.Type, &names.Tenant}, func() {
			records[key], _ = json.Marshal(names) // strings always encode
		})
	return records, err
}

// restoreNames moves the copy of an event's names to the attempt's fields.
func restoreNames(a *surehook.Attempt) {
	var names eventNames
	if a.Code != surehook.EventUnavailable || json.Unmarshal(a.ResponseRecord, &names) != nil {
		return
	}
	a.EventID = names.ID
	a.EventType = names.Type
	a.EventTenant = names.Tenant
	a.Response = nil
	a.ResponseRecord = nil
}
