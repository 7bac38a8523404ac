package engine

import (
	"context"
)

// MaxEraseIDs is the limit of EraseRequest.IDs.
const MaxEraseIDs = 100

// EraseRequest selects the events that lose their data: those with some IDs, those of one
// identity, or all of a tenant. Tenant is the owner of the IDs or the identity. If it is empty,
// an ID must be unique among all tenants, and an identity means the events without a tenant. The
// request is refused if only tenants' events have that identity.
type EraseRequest struct {
	IDs              []string // refused if empty but not nil
	Tenant, Identity string
	After            int64 // the Next of an earlier receipt
	// Delete also removes the events themselves and their delivery history, to free space.
	// It applies only to all events of a tenant. Their IDs can then be published again.
	Delete bool
}

func (r EraseRequest) wholeTenant() bool { return len(r.IDs) == 0 && r.Identity == "" }

// EraseReceipt is the result of an erasure.
type EraseReceipt struct {
	Events     int   // events that lost their data; those that were already erased are not counted
	Deliveries int   // pending deliveries that ended as event_unavailable
	Next       int64 // if not 0, the erasure is incomplete: repeat it with this as After
}

// Erase permanently removes events' data and the receivers' responses to them. This node's
// lanes drop their copies at once, and other nodes within 5 seconds. Requests in flight are
// not recalled. Pending deliveries become dead letters with event_unavailable, and cannot be
// replayed. The records of the events and their attempts remain. Erasing a whole tenant also
// removes the events' identities, owners and subjects.
//
// Events that are published meanwhile may be missed. An erasure of many events stops after
// some seconds, and the next request continues from Next.
func (e *Engine) Erase(ctx context.Context, req EraseRequest, by Actor) (EraseReceipt, error) {
	return e.eraser.Erase(ctx, req, by)
}
