package svixid

import (
	"encoding/binary"
	"time"

	"github.com/segmentio/ksuid"
)

// NewOrdered is New for resources that are listed by ID. A KSUID's time has whole
// seconds, so the nanoseconds replace the start of its random part.
func NewOrdered(prefix string) string {
	now := time.Now()
	id, _ := ksuid.NewRandomWithTime(now)                           // crypto/rand does not fail
	binary.BigEndian.PutUint32(id[4:], uint32(now.Nanosecond())<<2) // below 2^30
	return prefix + id.String()
}
