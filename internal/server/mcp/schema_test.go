package mcp

import (
	"encoding/json"
	"regexp"
	"slices"
	"testing"

	"github.com/tidwall/gjson"
)

// The function declarations of OpenAI, Anthropic and Gemini all accept these keywords and types.
var (
	portableKeywords = []string{"type", "description", "properties", "required", "items", "enum", "minimum", "maximum"}
	portableTypes    = []string{"object", "array", "string", "integer", "number", "boolean"}
	portableName     = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9_]{0,63}$`)
)

func TestSchemasFitTheModelAPIs(t *testing.T) {
	s := newSite(t, nil)
	list, err := s.stdio(t, s.key).ListTools(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	raw, err := json.Marshal(list.Tools)
	if err != nil {
		t.Fatal(err)
	}
	for _, tool := range gjson.ParseBytes(raw).Array() {
		name := tool.Get("name").Str
		if !portableName.MatchString(name) {
			t.Errorf("the name %q is not portable", name)
		}
		if n := len(tool.Get("description").Str); n > 1024 {
			t.Errorf("%s: the description has %d bytes", name, n)
		}
		if len(tool.Get("inputSchema.properties").Map()) == 0 {
			t.Errorf("%s: the input has no properties", name)
		}
		checkPortable(t, name+" input", tool.Get("inputSchema"))
		checkPortable(t, name+" output", tool.Get("outputSchema"))
	}
}

func checkPortable(t *testing.T, path string, schema gjson.Result) {
	t.Helper()
	for keyword := range schema.Map() {
		if !slices.Contains(portableKeywords, keyword) {
			t.Errorf("%s has the keyword %s", path, keyword)
		}
	}
	kind := schema.Get("type").Str
	if !slices.Contains(portableTypes, kind) {
		t.Errorf("%s has the type %s", path, schema.Get("type").Raw)
	}
	if schema.Get("enum").Exists() && kind != "string" {
		t.Errorf("%s is an enum of %s", path, kind)
	}
	if kind == "array" {
		checkPortable(t, path+"[]", schema.Get("items"))
	}
	if kind == "object" && !schema.Get("properties").IsObject() {
		t.Errorf("%s has no properties", path)
	}
	for name, property := range schema.Get("properties").Map() {
		if !portableName.MatchString(name) {
			t.Errorf("%s has the property %q", path, name)
		}
		checkPortable(t, path+"."+name, property)
	}
}

// Arguments are validated with the exact schema, and null counts as absent.
func TestEquivalentArgumentsAreAccepted(t *testing.T) {
	s := newSite(t, nil)
	cs := s.stdio(t, s.key)
	for tool, arguments := range map[string]string{
		"sentinel_watch":         `{"subject":"build:1","types":null}`,
		"sentinel_wait":          `{"cursor":null,"sessionId":null,"timeoutSeconds":0}`,
		"sentinel_list":          `{"limit":2.0}`,
		"list_sentinel_adapters": `null`,
	} {
		if text := call(t, cs, tool, json.RawMessage(arguments), nil); text != "" {
			t.Errorf("%s %s: %s", tool, arguments, text)
		}
	}
}

func TestListsOnlyReadyAdapters(t *testing.T) {
	s := newSite(t, nil)
	var got adaptersOutput
	text := call(t, s.stdio(t, s.key), "list_sentinel_adapters", adaptersInput{ReadyOnly: true}, &got)
	if len(got.Adapters) != 1 || got.Adapters[0].Slug != "webhook" {
		t.Errorf("%s %+v", text, got)
	}
}
