package api

import "testing"

func TestCarriageReturnsDoNotBreakAStreamMessage(t *testing.T) {
	if got := string(lines(nil, []byte("[1,\r\r2,\r\n3]"))); got != "data: [1,2,\ndata: 3]\n\n" {
		t.Errorf("%q", got)
	}
}
