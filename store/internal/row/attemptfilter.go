package row

import (
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/eventtype"
)

// AttemptConditions calls add with each SQL condition of a filter, except for its time
// range, on the attempt a and its event e.
func AttemptConditions(f attemptlog.Filter, add func(condition string, args ...any)) {
	add(`a.endpoint_key = ?`, f.Endpoint)
	if f.Event != 0 {
		add(`a.event_key = ?`, f.Event)
	}
	if f.Status != "" {
		add(`a.status = ?`, slices.Index(Statuses, f.Status))
	}
	if f.Outcome == surehook.AttemptSucceeded {
		add(`a.status = 1`)
	} else if f.Outcome != "" {
		add(`a.status <> 1`)
	}
	if f.Code != "" {
		add(`a.code = ?`, string(f.Code))
	}
	if f.HTTPStatus != 0 {
		add(`a.http_status = ?`, f.HTTPStatus)
	}
	if prefix, ok := eventtype.Prefix(f.EventType); ok {
		add(`substr(e.type, 1, ?) = ?`, len(prefix), prefix)
	} else if f.EventType != "" {
		add(`e.type = ?`, f.EventType)
	}
}
