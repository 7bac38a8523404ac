package client_test

import (
	"strings"
	"testing"

	"github.com/surehook/surehook/client"
)

func TestParseEventRefusesOnlyACanceledEvent(t *testing.T) {
	for members, canceled := range map[string]bool{`"status":"scheduled"`: false, `"status":"canceled"`: true, `"canceled_at":"earlier"`: true} {
		_, err := client.ParseEvent([]byte(`{"type":"a","data":1,` + members + `}`))
		if (err != nil) != canceled || canceled && !strings.Contains(err.Error(), "was canceled") {
			t.Errorf("%s: %v", members, err)
		}
	}
}
