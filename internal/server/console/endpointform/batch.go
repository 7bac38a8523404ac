package endpointform

import (
	"strconv"
	"strings"

	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
)

// batchFields are the endpoint form's batch settings. A blank MaxEvents turns batching off.
type batchFields struct {
	MaxEvents, MaxWait string
	changed, newWait   bool
}

func readBatchFields(edit forms.Edit) batchFields {
	const events, wait = "batch_max_events", "batch_max_wait_ms"
	return batchFields{MaxEvents: edit.Get(events), MaxWait: edit.Get(wait), changed: edit.Changed(events, wait), newWait: edit.Change(wait).Value != ""}
}

// change returns the batch setting, which is unset if neither field was changed.
// The service checks the ranges.
func (f batchFields) change() (apitypes.Optional[endpoints.Batch], error) {
	var unchanged apitypes.Optional[endpoints.Batch]
	if !f.changed {
		return unchanged, nil
	}
	problems := map[string]string{}
	integer := func(path, field string) *int {
		text := strings.TrimSpace(field)
		if text == "" {
			return nil
		}
		n, err := strconv.Atoi(text)
		if err != nil {
			problems[path] = "must be a whole number"
		}
		return &n
	}
	batch := endpoints.Batch{MaxEvents: integer("batch.max_events", f.MaxEvents), MaxWaitMS: integer("batch.max_wait_ms", f.MaxWait)}
	if batch.MaxEvents == nil && f.newWait {
		problems["batch.max_events"] = "is required with a wait time"
	}
	if len(problems) > 0 {
		return unchanged, forms.Refused(problems)
	}
	return forms.SetOrRemove(batch.MaxEvents == nil, batch), nil
}
