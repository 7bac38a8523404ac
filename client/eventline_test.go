package client_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/client"
)

func TestParseEventTakesIntegersAsTheAPIDoes(t *testing.T) {
	e := must[client.Event](t)(client.ParseEvent([]byte(`{"type":"a","data":1,"id":123456789012345678901234567890,"tenant_id":42,"identity_id":-0,"owner":-7}`)))
	got := []string{e.ID, e.TenantID, e.IdentityID, e.Owner}
	if want := []string{"123456789012345678901234567890", "42", "0", "-7"}; !slices.Equal(got, want) {
		t.Errorf("the identifiers are %q, want %q", got, want)
	}
	for _, value := range []string{"4.0", "4e2", "4E-2", "true", "[4]"} {
		_, err := client.ParseEvent([]byte(`{"type":"a","data":1,"owner":` + value + `}`))
		if want := "owner must be a string, or an integer"; !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("the owner %s gives the error %v, want %q", value, err, want)
		}
	}
}

func TestParseEventRefusesNoTraceparent(t *testing.T) {
	for value, want := range map[string]string{`"00-a"`: "00-a", `7`: "", `1e999`: "", `{}`: "", `null`: ""} {
		e, err := client.ParseEvent([]byte(`{"type":"a","data":1,"traceparent":` + value + `}`))
		if err != nil || e.Traceparent != want {
			t.Errorf("the traceparent %s gives %q and the error %v, want %q and none", value, e.Traceparent, err, want)
		}
	}
}
