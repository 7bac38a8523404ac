package retry

import (
	"strings"
	"time"

	"github.com/surehook/surehook"
)

const expiryPrefix = "the delivery was pending for longer than "

// ExpiryReason is the error text for a delivery that has passed its profile's maximum age.
func ExpiryReason(maxAge time.Duration) string { return expiryPrefix + maxAge.String() }

// Expired reports whether a recorded attempt ended its delivery with ExpiryReason. The code
// alone does not show that, because an erased event has the same one.
func Expired(a *surehook.Attempt) bool {
	return a.Code == surehook.EventUnavailable && !a.Late && strings.HasPrefix(a.Error, expiryPrefix)
}
