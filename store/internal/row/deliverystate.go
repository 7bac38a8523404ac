package row

import "github.com/surehook/surehook"

// DeliveryStatus returns a delivery's status, and that of its replay if it has been delivered. Every
// view and count uses it. latest is the status of the delivery's latest run of attempts.
func DeliveryStatus(delivered bool, latest surehook.DeliveryStatus) (status, replay surehook.DeliveryStatus) {
	switch {
	case !delivered:
		return latest, ""
	case latest == surehook.Succeeded:
		return surehook.Succeeded, ""
	}
	return surehook.Succeeded, latest
}

// Delivers matches an attempt that makes its delivery succeeded for good.
const Delivers = IsSucceeded + ` AND ` + NotTest
