package admin

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/store/internal/row"
)

// DeliveryGroup is those deliveries of one event whose latest run of attempts has the same status.
// Deliveries that have only attempts are one group with the status surehook.Dead.
type DeliveryGroup struct {
	Latest         surehook.DeliveryStatus
	All, Delivered int // All is at most one more than the limit
}

// CountGroups implements the part of storage.History.CountDeliveries that follows a store's query.
func CountGroups(groups []DeliveryGroup, limit int) storage.DeliveryCounts {
	var c storage.DeliveryCounts
	byStatus := map[surehook.DeliveryStatus]*count.Count{
		surehook.Pending: &c.Pending, surehook.Succeeded: &c.Succeeded, surehook.Dead: &c.Dead, surehook.DeliveryCanceled: &c.Canceled,
	}
	for _, g := range groups {
		for delivered, n := range map[bool]int{true: g.Delivered, false: g.All - g.Delivered} {
			part := count.Of(min(n, limit), g.All > limit)
			status, replay := row.DeliveryStatus(delivered, g.Latest)
			*byStatus[status] = byStatus[status].Plus(part)
			if replay == surehook.Pending {
				c.Replaying = part
			}
		}
	}
	return c
}
