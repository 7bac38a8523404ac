package row

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// Spared reports whether a pending row with a stored due time keeps its expired event.
func Spared(expiry storage.Expiry, endpoint, due int64) bool {
	if due >= Parked {
		return expiry.Spares(endpoint, time.Time{})
	}
	return expiry.Spares(endpoint, time.UnixMilli(due))
}

// Expired is the number of deliveries that a transaction has ended for their age, by endpoint.
type Expired map[int64]int

// Add counts deliveries.
func (e Expired) Add(rows []surehook.Delivery) {
	for _, d := range rows {
		e[d.EndpointKey]++
	}
}
