package service

import (
	"encoding/json"
	"reflect"
	"testing"
)

// The settings pass through the engine's and the store's types, which list them separately.
func TestDeliverySettingsSurviveCreateAndUpdate(t *testing.T) {
	batched := DeliverySettings{
		Filter:          "true",
		Transform:       "event.data",
		SuccessStatuses: []int{409},
		Method:          "PUT",
		Batch:           &Batch{MaxEvents: new(2), MaxWaitMS: new(3)},
		Metadata:        map[string]string{"team": "billing"},
	}
	single := DeliverySettings{Method: "PATCH", RequestTransform: `{"path": [event.id]}`} // it excludes batches
	for field, value := range reflect.ValueOf(batched).Fields() {
		if value.IsZero() && reflect.ValueOf(single).FieldByIndex(field.Index).IsZero() {
			t.Fatalf("give %s a value in this test", field.Name)
		}
	}
	expectSettingsSurvive(t, batched)
	expectSettingsSurvive(t, single)
}

func expectSettingsSurvive(t *testing.T, want DeliverySettings) {
	t.Helper()
	var patch WebhookPatch
	if err := json.Unmarshal(must(json.Marshal(want)), &patch); err != nil {
		t.Fatal(err)
	}

	s := newService(t, RequestLimits{})
	ctx := t.Context()
	c := newPrincipal(t, s, principals[0])
	url := failingReceiver(t)
	created := must(s.CreateWebhook(ctx, c, CreateWebhookRequest{Body: WebhookInput{URL: url, DeliverySettings: want}}))
	updated := must(s.CreateWebhook(ctx, c, CreateWebhookRequest{Body: WebhookInput{URL: url}}))
	must(s.UpdateWebhook(ctx, c, UpdateWebhookRequest{ByWebhook: ByWebhook{ID: updated.ID}, Body: patch}))

	for how, id := range map[string]string{"created": created.ID, "updated": updated.ID} {
		got := must(s.GetWebhook(ctx, c, ByWebhook{ID: id})).DeliverySettings
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %s", how, must(json.Marshal(got)))
		}
	}
}
