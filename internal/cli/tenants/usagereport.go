package tenants

import (
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// reportFigures returns a report's columns. A figure that is not known is nil.
func reportFigures(r *client.DeliveryReport) [8]*int64 {
	if r == nil {
		return [8]*int64{}
	}
	return [...]*int64{&r.Succeeded, &r.SucceededFirstAttempt, &r.Failed, &r.Expired, &r.Canceled, r.P50MS, r.P95MS, r.P99MS}
}

func reportListing(ranked bool) kit.Listing[client.Usage] {
	first := 0
	if ranked {
		first = 1 // a ranking has no days
	}
	return kit.Listing[client.Usage]{None: "no usage",
		Head: []string{"DAY", "TENANT", "SUCCEEDED", "FIRST TRY", "FAILED", "EXPIRED", "CANCELED", "P50 MS", "P95 MS", "P99 MS"}[first:],
		Row: func(u client.Usage) []kit.Cell {
			cells := []kit.Cell{kit.Text(u.Day), kit.Optional(kit.Deref(u.TenantID))}
			for _, n := range reportFigures(u.Report) {
				if n == nil {
					cells = append(cells, kit.Optional(""))
				} else {
					cells = append(cells, kit.Count(*n))
				}
			}
			return cells[first:]
		}}
}
