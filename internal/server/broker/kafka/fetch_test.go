package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/surehook/surehook/internal/source"
)

// A change of an identity would turn redeliveries after an upgrade into second events.
func TestIdentitiesAreStable(t *testing.T) {
	c := &consumer{subscription: &subscription{cfg: &source.Kafka{Topic: "orders"}}}
	for want, r := range map[string]*kgo.Record{
		"orders/0/0/-1/00000000":       {Timestamp: time.UnixMilli(-1)},
		"orders/12/3456/7890/cbf43926": {Partition: 12, Offset: 3456, Timestamp: time.UnixMilli(7890), Key: []byte("1234"), Value: []byte("56789")},
	} {
		if got := c.message(r).Identity; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
