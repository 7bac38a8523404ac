package messagelog

import "github.com/surehook/surehook"

// StatusOf returns the Svix API's status of a delivery. attempted matters only for a pending one.
func StatusOf(status surehook.DeliveryStatus, attempted bool) int {
	switch {
	case status == surehook.Succeeded:
		return Success
	case status == surehook.Dead:
		return Fail
	case status == surehook.DeliveryCanceled:
		return Canceled
	case attempted:
		return Sending
	}
	return Pending
}
