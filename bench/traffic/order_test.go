package traffic

import (
	"fmt"
	"strings"
	"testing"
)

func TestOrderCheckReportsTheFirstViolation(t *testing.T) {
	for _, tc := range []struct {
		sequences []int
		overlap   bool
		want      string
	}{
		{[]int{1, 2, 2, 3}, false, "<nil>"},
		{[]int{1, 3, 4}, false, "event 3 of a arrived out of order"},
		{[]int{1, 2, 1}, false, "event 1 of a arrived out of order"},
		{[]int{0}, false, "no Surehook-Sequence"},
		{[]int{1, 2}, true, "in flight at once"},
	} {
		var c orderCheck
		c.begin(ownerKey{tenant: "other", owner: "a"}, 1)
		for _, sequence := range tc.sequences {
			c.begin(ownerKey{owner: "a"}, sequence)
			if !tc.overlap {
				c.end(ownerKey{owner: "a"})
			}
		}
		if got := fmt.Sprint(c.err()); !strings.Contains(got, tc.want) {
			t.Errorf("requests %v gave %q, want %q", tc.sequences, got, tc.want)
		}
	}
}
