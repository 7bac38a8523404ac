package admin

import (
	"cmp"
	"math"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// ReplaySearch finds replayable events in key order, with a store's own statements. Most events
// are accepted about when they occur, so a time range gives a range of keys. Outside that range,
// the search reads only the other events, the outliers, which have an index.
type ReplaySearch struct {
	// SQL finds all matching events, and OutlierSQL the outliers among them. OutlierSQL is
	// empty for a status with few rows: SQL then covers all keys.
	SQL, OutlierSQL string
	// Low and High are the inclusive range of keys. No event's key exceeds Newest.
	Low, High, Newest int64
	// Read runs a step in one snapshot. It may stop before UpTo, and returns the key that it reached.
	Read func(ReplayStep) (found []*surehook.Event, end int64, err error)
}

// ReplayStep is one statement of a ReplaySearch.
type ReplayStep struct {
	SQL          string
	Outliers     bool  // SQL is OutlierSQL
	After, UpTo  int64 // keys
	Since, Until int64 // Unix milliseconds
	Limit        int
}

// Run returns up to limit events with keys above after.
func (s ReplaySearch) Run(f storage.ReplayFilter, after int64, limit int) ([]*surehook.Event, error) {
	since := int64(-1 << 62)
	if !f.Since.IsZero() {
		since = row.CeilMillis(f.Since)
	}
	until := int64(1 << 62)
	if !f.Until.IsZero() {
		until = row.CeilMillis(f.Until)
	}
	steps := []ReplayStep{
		{SQL: s.OutlierSQL, Outliers: true, UpTo: s.Low - 1},
		{SQL: s.SQL, UpTo: s.High},
		{SQL: s.OutlierSQL, Outliers: true, UpTo: s.Newest},
	}
	if s.OutlierSQL == "" {
		steps = []ReplayStep{{SQL: s.SQL, UpTo: s.Newest}}
	}
	var out []*surehook.Event
	for _, step := range steps {
		step.Since = since
		step.Until = until
		step.UpTo = min(step.UpTo, cmp.Or(f.LastKey, math.MaxInt64))
		for after < step.UpTo && len(out) < limit {
			step.After = after
			step.Limit = limit - len(out)
			found, end, err := s.Read(step)
			if err != nil {
				return nil, err
			}
			out = append(out, found...)
			after = end
		}
	}
	return out, nil
}
