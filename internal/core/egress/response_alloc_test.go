package egress

import (
	"bufio"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

func TestAUsualResponseHeaderNeedsNoAllocation(t *testing.T) {
	testkit.SkipUnderRace(t, "it changes what is allocated")
	response := "HTTP/1.1 200 OK\r\nDate: " + strings.Repeat("d", 29) + "\r\nContent-Length: 0\r\nConnection: keep-alive\r\n\r\n"
	source := strings.NewReader(response)
	br := bufio.NewReader(source)
	allocations := testing.AllocsPerRun(100, func() {
		source.Reset(response)
		br.Reset(source)
		if head, err := readHead(br); err != nil || !head.keepAlive {
			t.Fatalf("got %+v and %v, want a response that keeps its connection", head, err)
		}
	})
	if allocations != 0 {
		t.Errorf("reading the header took %v allocations, want none", allocations)
	}
}
