package surfacetest

import (
	"io"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit/apptest"
)

func httpFacts(t *testing.T) facts {
	server := apptest.Start(t, config.Default(), app.Options{})
	return describeOpenAPI(get(t, server, "/openapi.json"))
}

// errorCode captures a code in the API reference, and its HTTP status unless it is a delivery's.
var errorCode = regexp.MustCompile(`<dt><code>(\w+)</code>(?: <small>HTTP (\d+)</small>)?</dt>`)

// errorCodeFacts reads the API reference, because the OpenAPI document does not list the codes.
func errorCodeFacts(t *testing.T) facts {
	server := apptest.Start(t, config.Default(), app.Options{})
	found := facts{}
	for _, match := range errorCode.FindAllStringSubmatch(get(t, server, "/docs"), -1) {
		code, status := match[1], match[2]
		if status == "" {
			found.add("delivery", code)
		} else {
			found.add("request", code, "has status", status)
		}
	}
	return found
}

func get(t *testing.T, server *app.App, target string) string {
	t.Helper()
	response, err := http.Get("http://" + server.Addr.String() + target)
	must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	must(t, err)
	if response.StatusCode != http.StatusOK {
		t.Fatalf("GET %s: status %d, want 200", target, response.StatusCode)
	}
	return string(body)
}

// A direction says who writes a value. A request may come to accept more, but a response may not
// come to contain less.
type direction string

const (
	inRequest  direction = "request"
	inResponse direction = "response"
)

// openAPI describes the operations of a document, and the schemas that they use.
type openAPI struct {
	facts   facts
	schemas map[string]gjson.Result
}

func describeOpenAPI(text string) facts {
	document := gjson.Parse(text)
	api := openAPI{facts: facts{}, schemas: document.Get("components.schemas").Map()}
	for route, item := range document.Get("paths").Map() {
		for method, operation := range item.Map() {
			api.operation(strings.ToUpper(method)+" "+route, operation)
		}
	}
	return api.facts
}

func (api openAPI) operation(route string, operation gjson.Result) {
	// Generated clients take their names from the ID and the tags.
	api.facts.add(route, "id", operation.Get("operationId").String())
	for _, tag := range operation.Get("tags").Array() {
		api.facts.add(route, "tag", tag.String())
	}
	api.security(route, operation.Get("security").Array())
	for _, parameter := range operation.Get("parameters").Array() {
		name := parameter.Get("in").String() + " " + parameter.Get("name").String()
		api.schema(inRequest, route+" "+name, parameter.Get("schema"))
		if parameter.Get("required").Bool() {
			api.facts.require(route, name)
		}
	}
	api.content(inRequest, route+" body", operation.Get("requestBody"))
	if operation.Get("requestBody.required").Bool() {
		api.facts.require(route, "a body")
	}
	for status, response := range operation.Get("responses").Map() {
		subject := route + " response " + status
		if !response.Get("content").Exists() {
			api.facts.add(subject)
		}
		api.content(inResponse, subject, response)
		for name, header := range response.Get("headers").Map() {
			api.schema(inResponse, subject+" header "+name, header.Get("schema"))
		}
	}
}

// security describes the credentials with which a route can be called. Any one of them suffices.
func (api openAPI) security(route string, alternatives []gjson.Result) {
	if len(alternatives) == 0 {
		api.facts.add(route, "allows anyone")
	}
	for _, alternative := range alternatives {
		api.facts.add(route, "allows", alternative.Get("@ugly").Raw)
	}
}

func (api openAPI) content(dir direction, subject string, message gjson.Result) {
	for mediaType, content := range message.Get("content").Map() {
		api.schema(dir, subject+" "+mediaType, content.Get("schema"))
	}
}

func (api openAPI) schema(dir direction, subject string, schema gjson.Result) {
	if reference := schema.Get("$ref"); reference.Exists() {
		name := path.Base(reference.String())
		api.facts.add(subject, "is", name)
		api.component(dir, name)
		return
	}
	if dir == inRequest {
		api.accepted(subject, schema)
	} else {
		api.returned(subject, schema)
	}
	for _, value := range schema.Get("enum").Array() {
		api.facts.add(subject, "value", value.Raw)
	}
	for name, property := range schema.Get("properties").Map() {
		api.schema(dir, subject+"."+name, property)
	}
	for keyword, suffix := range map[string]string{"items": "[]", "additionalProperties": ".*"} {
		if element := schema.Get(keyword); element.IsObject() {
			api.schema(dir, subject+suffix, element)
		}
	}
	for _, keyword := range []string{"oneOf", "anyOf", "allOf"} {
		for i, alternative := range schema.Get(keyword).Array() {
			api.schema(dir, subject+"."+keyword+strconv.Itoa(i), alternative)
		}
	}
}

// component describes a named schema, once for each direction.
func (api openAPI) component(dir direction, name string) {
	subject := string(dir) + " " + name
	if api.facts[subject] {
		return
	}
	api.facts.add(subject)
	api.schema(dir, subject, api.schemas[name])
}

// constraints maps the keywords that restrict a request to their wording in the snapshot.
var constraints = map[string]string{
	"minimum":          "value >=",
	"maximum":          "value <=",
	"exclusiveMinimum": "value >",
	"exclusiveMaximum": "value <",
	"minLength":        "length >=",
	"maxLength":        "length <=",
	"minItems":         "items >=",
	"maxItems":         "items <=",
	"minProperties":    "fields >=",
	"maxProperties":    "fields <=",
	"uniqueItems":      "unique items",
	"pattern":          "pattern",
	"format":           "format",
}

func (api openAPI) accepted(subject string, schema gjson.Result) {
	for _, name := range typeNames(schema) {
		api.facts.add(subject, "accepts", name)
	}
	if fallback := schema.Get("default"); fallback.Exists() {
		api.facts.add(subject, "defaults to", fallback.Raw)
	}
	for _, field := range schema.Get("required").Array() {
		api.facts.require(subject, "field "+field.String())
	}
	for keyword, wording := range constraints {
		if value := schema.Get(keyword); value.Exists() {
			api.facts.require(subject, wording+" "+value.String())
		}
	}
	if schema.Get("enum").Exists() {
		api.facts.require(subject, "a listed value")
	}
	if schema.Get("additionalProperties").Type == gjson.False {
		api.facts.require(subject, "known fields")
	}
}

// returned puts all types on one line, so that a value cannot become nullable.
func (api openAPI) returned(subject string, schema gjson.Result) {
	kind := strings.Join(typeNames(schema), " or ")
	if format := schema.Get("format"); format.Exists() {
		kind += " (" + format.String() + ")"
	}
	api.facts.add(subject, "is", kind)
	for _, field := range schema.Get("required").Array() {
		api.facts.add(subject+"."+field.String(), "is always present")
	}
}

func typeNames(schema gjson.Result) []string {
	var names []string
	for _, name := range schema.Get("type").Array() {
		names = append(names, name.String())
	}
	if len(names) == 0 {
		return []string{"any"}
	}
	slices.Sort(names)
	return names
}
