package client_test

import (
	"reflect"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
)

func TestParseEventRefusesNullWebhookIDs(t *testing.T) {
	if _, err := client.ParseEvent([]byte(`{"type":"a.b","data":1,"webhook_ids":null}`)); err == nil {
		t.Error("null should be refused, and not reach every endpoint")
	}
}

func TestPuttingAProfileReplacesAllOfIt(t *testing.T) {
	_, c := start(t)
	put := func(name string, d surehook.ProfileDefinition) surehook.ProfileDefinition {
		return must[client.Profile](t)(c.Profiles().Put(t.Context(), name, client.ProfileInput{ProfileDefinition: d})).ProfileDefinition
	}
	for _, next := range []surehook.ProfileDefinition{{}, {Limits: &surehook.ProfileLimits{Attempts: 3}}} {
		put("old", surehook.ProfileDefinition{Envelope: surehook.EnvelopePayload, Headers: map[string]string{"X-Id": "{id}"}, Signatures: []surehook.ProfileSignature{{Header: "X-Mac"}},
			BodyTimestamp: &surehook.BodyTimestamp{Field: "at"}, SecretPrefix: "s_", Limits: &surehook.ProfileLimits{WaitsMS: []int64{5}, TimeoutMS: 900},
			SuccessStatuses: []int{409}, Disable: &surehook.ProfileDisable{}})
		got := put("old", next)
		if next.Envelope = surehook.EnvelopeStandard; !reflect.DeepEqual(got, next) {
			t.Errorf("got %+v, want %+v", got, next)
		}
	}
}
