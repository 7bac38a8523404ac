package endpoints_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

// patchOf returns a patch that names one field.
func patchOf(field reflect.StructField) *endpoints.WebhookPatch {
	var patch endpoints.WebhookPatch
	v := reflect.ValueOf(&patch).Elem().FieldByIndex(field.Index)
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
	} else {
		v.FieldByName("Set").SetBool(true)
	}
	return &patch
}

func jsonName(field reflect.StructField) string {
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	return name
}

// These are authorization rules, so the test repeats them instead of reading the table.
func TestUpdatesThatNeedThePermissionsOfTheEventTypes(t *testing.T) {
	want := []string{"url", "event_types", "subjects", "identity_ids", "profile", "envelope", "filter", "transform", "request_transform", "destination"}
	var got []string
	for _, field := range reflect.VisibleFields(reflect.TypeFor[endpoints.WebhookPatch]()) {
		if !field.Anonymous && field.Name != "Clear" && endpointsettings.Redirects(new(endpoints.EnginePatch(patchOf(field)))) {
			got = append(got, jsonName(field))
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

// The checks find a setting by its Go name, and would miss a field with another one.
func TestEverySettingOfAFeatureIsInTheRequests(t *testing.T) {
	patchFields := reflect.VisibleFields(reflect.TypeFor[endpoints.WebhookPatch]())
	for _, f := range allFeatures() {
		names := endpointsettings.NamesIn(string(f))
		for i, setting := range endpointsettings.Of(string(f)) {
			if !setting.In(&endpoints.WebhookInput{}).IsValid() {
				t.Errorf("%s has another Go name in WebhookInput than in surehook.Endpoint", names[i])
			}
			updatable := slices.ContainsFunc(patchFields, func(field reflect.StructField) bool { return jsonName(field) == names[i] })
			if updatable && !setting.In(&endpoints.WebhookPatch{}).IsValid() {
				t.Errorf("%s has another Go name in WebhookPatch than in surehook.Endpoint", names[i])
			}
		}
	}
}

func TestOnlyManagersReadTransforms(t *testing.T) {
	s := servicetest.New(t)
	ep := &surehook.Endpoint{Profile: "standard", Filter: "true", Transform: "event", RequestTransform: "{}"}
	for _, p := range servicetest.Keys {
		c := s.Caller(t, p)
		want := endpoints.DeliverySettings{Method: "POST", Filter: "true", Transform: credential.Hidden, RequestTransform: credential.Hidden}
		if c.May(surehook.PermWebhooksManage) {
			want.Transform = ep.Transform
			want.RequestTransform = ep.RequestTransform
		}
		if got := endpoints.ViewWebhook(s.Endpoints, c, ep).DeliverySettings; !reflect.DeepEqual(got, want) {
			t.Errorf("%v: got %+v", p, got)
		}
	}
}
