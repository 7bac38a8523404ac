package accept

import (
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/svixid"
)

// usualMessageBytes replaces the default size limit for messages, as Svix takes 2 MiB.
const usualMessageBytes = 2 << 20

// checkMessage is check with Svix's type names and size limit. It also keeps the
// payload from being read as a CloudEvent.
func checkMessage(ev *surehook.Event, most Bounds) error {
	if most.Bytes == Usual.Bytes {
		most.Bytes = usualMessageBytes
	}
	switch {
	case ev.Tenant == "" || ev.Owner != "" || ev.Identity != "":
		return surehook.Invalid("message", "requires a tenant, and cannot be part of a sequence")
	case len(ev.Data) > most.Bytes:
		return surehook.Errorf(surehook.TooLarge, "the payload must be at most %d bytes", most.Bytes)
	}
	if err := svixid.CheckName("type", svixid.TypeName(ev.Type)); err != nil {
		return err
	}
	if _, _, _, ok := surehook.SplitCloudEvent(ev.Data); ok {
		ev.Message, ev.Data = new(*ev.Message), slices.Concat([]byte{' '}, ev.Data)
		ev.Message.Padded = true
		most.Bytes++
	}
	rest := *ev
	ev.Type, rest.Type = svixid.StoredType(ev.Type), "message"
	return check(&rest, most)
}
