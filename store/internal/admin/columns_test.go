package admin

import (
	"reflect"
	"testing"

	"github.com/surehook/surehook"
)

func TestEncodedFieldsReadNullAsZero(t *testing.T) {
	e := surehook.Endpoint{
		Headers:         map[string]string{"a": "b"},
		Limits:          surehook.Limits{Attempts: 3},
		Recovering:      true,
		Metadata:        map[string]string{"c": "d"},
		SuccessStatuses: []int{204},
	}
	tenant := surehook.Tenant{Suspended: new(true)}
	for _, c := range append(endpointColumns(&e), tenantColumns(&tenant)...) {
		if err := ScanNull(c.field); err != nil {
			t.Errorf("%s: got the error %v, want none", c.name, err)
		}
	}
	if !reflect.ValueOf(e).IsZero() {
		t.Errorf("got the endpoint %+v, want the zero value", e)
	}
	if !reflect.ValueOf(tenant).IsZero() {
		t.Errorf("got the tenant %+v, want the zero value", tenant)
	}
}
