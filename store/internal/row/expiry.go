package row

import (
	"github.com/surehook/surehook/internal/core/storage"
)

// Expired is the number of deliveries that a transaction has ended for their age, by endpoint.
type Expired map[int64]int

// Add counts deliveries.
func (e Expired) Add(rows []storage.Delivery) {
	for _, d := range rows {
		e[d.EndpointKey]++
	}
}
