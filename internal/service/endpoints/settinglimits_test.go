package endpoints_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

// schemaLimit is a bound that the OpenAPI document states for a field.
type schemaLimit struct{ path, keyword string }

func schemaLimits(t reflect.Type) map[schemaLimit]int {
	registry := huma.NewMapRegistry("#/", huma.DefaultSchemaNamer)
	limits := map[schemaLimit]int{}
	var walk func(path string, s *huma.Schema)
	walk = func(path string, s *huma.Schema) {
		keywords := decoded[map[string]any](string(must(json.Marshal(s))))
		for _, keyword := range []string{"minimum", "maximum", "minLength", "maxLength", "minItems", "maxItems", "maxProperties"} {
			if n, ok := keywords[keyword].(float64); ok {
				limits[schemaLimit{path, keyword}] = int(n)
			}
		}
		if s.Ref != "" {
			s = registry.SchemaFromRef(s.Ref)
		}
		for name, property := range s.Properties {
			walk(accept.JoinPath(path, name), property)
		}
	}
	walk("", registry.Schema(t, true, ""))
	return limits
}

// inputOfSize returns an endpoint in which the limited field has a size or value of n. Texts
// have characters of two bytes, unless the limit is documented in bytes or allows only ASCII.
func inputOfSize(t *testing.T, limit schemaLimit, n int, url string) *endpoints.WebhookInput {
	in := &endpoints.WebhookInput{Platform: true, URL: url}
	switch limit.path {
	case "url":
		in.URL = (url + "/" + strings.Repeat("x", n))[:n]
	case "uid":
		in.UID = strings.Repeat("x", n)
	case "secret":
		in.Profile = "purple-wolf"
		in.Secret = strings.Repeat("x", n)
	case "urgency":
		in = &endpoints.WebhookInput{Platform: true, Target: "pull", Urgency: strings.Repeat("é", n)}
	default:
		value := strconv.Itoa(n)
		switch limit.keyword {
		case "minLength", "maxLength":
			value = `"` + strings.Repeat("é", n) + `"`
		case "minItems", "maxItems":
			value = "[" + strings.TrimSuffix(strings.Repeat("1,", n), ",") + "]"
		}
		object := `{"` + strings.ReplaceAll(limit.path, ".", `":{"`) + `":` + value + strings.Repeat("}", 1+strings.Count(limit.path, "."))
		if err := json.Unmarshal([]byte(object), in); err != nil {
			t.Fatalf("add a case for %s: %v", limit.path, err)
		}
	}
	return in
}

func TestTheEngineHasTheLimitsOfTheAPI(t *testing.T) {
	s := servicetest.New(t)
	c := s.Caller(t, servicetest.Keys[0])
	url := servicetest.FailingReceiver(t)
	limits := schemaLimits(reflect.TypeFor[endpoints.WebhookInput]())
	if limits[schemaLimit{"description", "maxLength"}] == 0 || limits[schemaLimit{"batch.max_events", "maximum"}] == 0 {
		t.Fatalf("limits are missing from %v", limits)
	}
	for limit, bound := range limits {
		if limit.path == "session_id" { // the engine only looks it up
			continue
		}
		check := func(n int) error { // NewWebhook does not apply the schema
			_, err := s.Engine.CheckWebhook(t.Context(), *must(endpoints.NewWebhook(t.Context(), endpoints.PolicyOf(s.Endpoints), c, inputOfSize(t, limit, n, url))))
			return err
		}
		beyond := bound + 1
		if strings.HasPrefix(limit.keyword, "min") {
			beyond = bound - 1
		}
		if err := check(bound); err != nil {
			t.Errorf("%v: the API allows %d, but the engine says: %v", limit, bound, err)
		}
		if err := check(beyond); surehook.CodeOf(err) != surehook.InvalidRequest || !strings.Contains(fmt.Sprint(err), limit.path) {
			t.Errorf("%v: the API refuses %d, but the engine says: %v", limit, beyond, err)
		}
	}
}

// An update may leave a limit to the engine, because adding one to a released schema breaks clients.
func TestAnUpdateHasTheLimitsOfACreation(t *testing.T) {
	create := schemaLimits(reflect.TypeFor[endpoints.WebhookInput]())
	update := schemaLimits(reflect.TypeFor[endpoints.WebhookPatch]())
	for _, field := range reflect.VisibleFields(reflect.TypeFor[endpoints.WebhookPatch]()) {
		for limit, bound := range create {
			updateBound, stated := update[limit]
			if name, _, _ := strings.Cut(limit.path, "."); name == jsonName(field) && stated && updateBound != bound {
				t.Errorf("%v is %d in a creation, and %d in an update", limit, bound, update[limit])
			}
		}
	}
	secret := schemaLimit{"secret", "maxLength"}
	if rotation := schemaLimits(reflect.TypeOf(endpoints.RotateSecretRequest{}.Body)); rotation[secret] != create[secret] {
		t.Errorf("a secret may have %d characters in a creation, and %d in a rotation", create[secret], rotation[secret])
	}
}
