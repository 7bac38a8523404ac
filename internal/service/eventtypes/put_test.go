package eventtypes_test

import (
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/eventtypes"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

func TestALongDescriptionCanBeSavedAsDescription(t *testing.T) {
	s := servicetest.New(t)
	text := strings.Repeat("é", 65536)
	in := eventtypes.PutEventTypeRequest{ByName: apitypes.ByName{Name: "order.paid"}, Body: eventtypes.EventTypeInput{Description: &text}}
	if saved := must(s.EventTypes.PutEventType(t.Context(), s.Caller(t, servicetest.Keys[0]), in)); saved.Text() != text {
		t.Errorf("the description has %d bytes, want %d", len(saved.Text()), len(text))
	}
}
