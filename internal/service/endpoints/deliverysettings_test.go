package endpoints_test

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

// The settings pass through the engine's and the store's types, which list them separately.
func TestDeliverySettingsSurviveCreateAndUpdate(t *testing.T) {
	batched := endpoints.DeliverySettings{
		Filter:          "true",
		Transform:       "event.data",
		SuccessStatuses: []int{409},
		Method:          "PUT",
		Batch:           &endpoints.Batch{MaxEvents: new(2), MaxWaitMS: new(3)},
		Metadata:        map[string]string{"team": "billing"},
	}
	single := endpoints.DeliverySettings{Method: "PATCH", RequestTransform: `{"path": [event.id]}`} // it excludes batches
	for field, value := range reflect.ValueOf(batched).Fields() {
		if value.IsZero() && reflect.ValueOf(single).FieldByIndex(field.Index).IsZero() {
			t.Fatalf("give %s a value in this test", field.Name)
		}
	}
	expectSettingsSurvive(t, batched)
	expectSettingsSurvive(t, single)
}

func expectSettingsSurvive(t *testing.T, want endpoints.DeliverySettings) {
	t.Helper()
	var patch endpoints.WebhookPatch
	if err := json.Unmarshal(must(json.Marshal(want)), &patch); err != nil {
		t.Fatal(err)
	}

	s := servicetest.New(t)
	ctx := t.Context()
	c := s.Caller(t, servicetest.Keys[0])
	url := servicetest.FailingReceiver(t)
	created := must(s.Endpoints.CreateWebhook(ctx, c, endpoints.CreateWebhookRequest{Body: endpoints.WebhookInput{Platform: true, URL: url, DeliverySettings: want}}))
	updated := must(s.Endpoints.CreateWebhook(ctx, c, endpoints.CreateWebhookRequest{Body: endpoints.WebhookInput{Platform: true, URL: url}}))
	must(s.Endpoints.UpdateWebhook(ctx, c, endpoints.UpdateWebhookRequest{ByWebhook: apitypes.ByWebhook{ID: updated.ID}, Body: patch}))

	for how, id := range map[string]string{"created": created.ID, "updated": updated.ID} {
		got := must(s.Endpoints.GetWebhook(ctx, c, apitypes.ByWebhook{ID: id})).DeliverySettings
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %s", how, must(json.Marshal(got)))
		}
	}
}

func must[T any](v T, err error) T { return servicetest.Must(v, err) }
