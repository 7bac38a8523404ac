package apidoc

import (
	"os"
	"path/filepath"
	"testing"
)

const draft7Member = `"$schema":"` + draft7URI + `"`

// Its IDs and references count from the root, as in octokit/webhooks.
var schemaFolder = map[string]string{
	"issues/opened.schema.json": `{` + draft7Member + `,"$id":"issues$opened","title":"Opened","properties":{"issue":{"$ref":"common/issue.schema.json"}}}`,
	"push/event.schema.json":    `{"type":"object","examples":[{"a":1}],"deprecated":true,"allOf":[{"$ref":"../envelope.yml"},{"$ref":"../order.paid.yaml"}]}`,
	"order.paid.yaml":           "properties: {total: {$ref: 'types.json#/$defs/money'}}",
	"envelope.yml":              "type: object",
	"types.json":                `{"$defs":{"money":{"type":"number"}}}`,
	"common/issue.schema.json":  `{"$id":"common/issue.schema.json","properties":{"user":{"$ref":"user.schema.json"}}}`,
	"common/user.schema.json":   `{"$id":"common/user.schema.json","items":{"$ref":"issue.schema.json"}}`,
	"common/unused.schema.json": `{"type":"string"}`,
	"repository.json":           `{"name":"a","owner":"b","created_at":"c"}`,
	"example.json":              `{"type":"order.paid","properties":{}}`,
	".git/broken.json":          "{",
	"README.md":                 "# Events",
}

func TestFolderOfSchemas(t *testing.T) {
	dir := folder(t, schemaFolder)
	result := mustReadPath(t, dir, Options{})
	wantNames(t, result, "issues.opened", "order.paid", "push")
	wantWarnings(t, result, "common/unused.schema.json, common/user.schema.json, envelope.yml, types.json", "no event types: example.json, repository.json")
	opened := `{` + draft7Member + `,"title":"Opened","properties":{"issue":{"$ref":"#/definitions/issue"}},"definitions":{` +
		`"issue":{"properties":{"user":{"$ref":"#/definitions/user"}}},"user":{"items":{"$ref":"#/definitions/issue"}}}}`
	wantText(t, result.Types[0].Schema, opened)
	wantSameValue(t, []any{result.Types[0].Description, result.Types[2].Deprecated, result.Types[2].Example}, []any{"Opened", true, map[string]int{"a": 1}})

	wantNames(t, mustReadPath(t, dir, Options{Include: []string{"issues", "*.yml"}}), "envelope", "issues.opened")
	wantNames(t, mustReadPath(t, filepath.Join(dir, "push/event.schema.json"), Options{Root: dir}), "push")
	wantText(t, mustReadPath(t, filepath.Join(dir, "issues"), Options{Root: dir}).Types[0].Schema, opened)
	wantText(t, mustReadPath(t, dir, Options{Root: filepath.Dir(dir)}).Types[0].Schema, opened)
	_, err := ReadPath(dir, Options{Include: []string{"orders"}})
	wantError(t, err, `matches "orders"`)
}

func TestFolderWithAPIDescription(t *testing.T) {
	dir := folder(t, map[string]string{
		"api.yaml":        "openapi: 3.0.0\nx-webhooks: {paid: {$ref: hooks/paid.yaml}}",
		"hooks/paid.yaml": "post: {description: {$ref: paid.md}, requestBody: {content: {application/json: {schema: {$ref: ../order.yaml}, example: {$ref: paid.json}}}}}",
		"hooks/paid.md":   "Paid: *now*\n",
		"hooks/paid.json": "5",
		"order.yaml":      "{type: integer, nullable: true}",
		"request.yaml":    "type: object",
	})
	result := mustReadPath(t, dir, Options{})
	wantNames(t, result, "paid")
	paid := result.Types[0]
	wantSameValue(t, []string{paid.Description, string(paid.Schema), string(paid.Example)}, []string{"Paid: *now*", `{"type":["integer","null"]}`, "5"})
	wantWarnings(t, result, "request.yaml")
}

func TestReferences(t *testing.T) {
	for name, c := range map[string]struct {
		files map[string]string
		valid map[string]bool
	}{
		"escapes": {map[string]string{
			"a.json":      `{"prefixItems":[{"$ref":"my%20lib.json#/$defs/a~1b%20c"},{"$ref":"my lib.json#/$defs/100%"}]}`,
			"my lib.json": `{"$defs":{"a/b c":{"type":"string"},"100%":{"type":"null"}}}`,
		}, map[string]bool{`["a",null]`: true, `[1]`: false, `["a",1]`: false}},
		"equal names": {map[string]string{
			"a.json":    `{"prefixItems":[{"$ref":"x/id.json"},{"$ref":"file://y/id.json"}]}`,
			"x/id.json": `{"$id":"id.json","type":"string"}`,
			"y/id.json": `{"$id":"id.json","type":"integer"}`,
		}, map[string]bool{`["a",1]`: true, `["a","a"]`: false}},
		"URLs as IDs, and anchors": {map[string]string{
			"a.json":         `{"$id":"https://a.example/s/a","prefixItems":[{"$ref":"lib#name"},{"$ref":"urn:count"}]}`,
			"deep/other.yml": "{$id: 'https://a.example/s/lib', $defs: {n: {$anchor: name, type: string}, c: {$id: 'urn:count', $ref: '#/$defs/i', $defs: {i: {type: integer}}}}}",
			"broken.json":    "{",
		}, map[string]bool{`["a",1]`: true, `[1]`: false, `["a","a"]`: false}},
		"mixed drafts": {map[string]string{
			"a.json": `{` + draft7Member + `,"items":[{"$ref":"b.json#low","type":"null"}],"additionalItems":false}`,
			"b.json": `{"$schema":"http://json-schema.org/draft-04/schema#","definitions":{"x":{"id":"#low","maximum":5,"exclusiveMaximum":true,"dependencies":{"a":["b"]}}}}`,
		}, map[string]bool{`[4]`: true, `[5]`: false, `[4,4]`: false, `[{"a":1}]`: false}},
		"dynamic references": {map[string]string{
			"a.json":    `{"$dynamicAnchor":"node","$ref":"tree.json","maxItems":1}`,
			"tree.json": `{"$dynamicAnchor":"node","items":{"$dynamicRef":"#node"}}`,
		}, map[string]bool{`[[[]]]`: true, `[[[],[]]]`: false}},
		"metaschema": {map[string]string{"a.json": `{"items":{"$ref":"` + draft7URI + `"}}`}, map[string]bool{`[{}]`: true, `[1]`: false}},
	} {
		t.Run(name, func(t *testing.T) {
			c.files["a.json"] = `{"type":"array",` + c.files["a.json"][1:]
			wantValidation(t, mustReadPath(t, filepath.Join(folder(t, c.files), "a.json"), Options{}).Types[0].Schema, c.valid)
		})
	}
}

func TestOnlyFilesBelowTheRootAreRead(t *testing.T) {
	dir := folder(t, map[string]string{"secret.json": `{"const":"secret"}`, "root/broken.yaml": "a: 1\n\tb: 2"})
	secret := filepath.Join(dir, "secret.json")
	if err := os.Symlink("../secret.json", filepath.Join(dir, "root/link.json")); err != nil {
		t.Skip("no symbolic links:", err)
	}
	name := filepath.Join(dir, "root/a.json")
	for ref, want := range map[string]string{
		"../secret.json":                     "outside the root directory",
		"%2e%2e/secret.json":                 "outside the root directory",
		"link.json":                          "escapes",
		filepath.ToSlash(secret):             "cannot follow",
		"file://" + filepath.ToSlash(secret): "URLs are never fetched",
		"https://a.example/a.json":           "URLs are never fetched",
		"broken.yaml":                        "root/broken.yaml: line 2: is not valid YAML",
		"gone.json":                          "root/gone.json",
	} {
		if err := os.WriteFile(name, []byte("{\n\"$ref\":\""+ref+`"}`), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := ReadPath(name, Options{})
		wantError(t, err, "root/a.json:2 at /$ref", want)
	}
	_, err := ReadPath(secret, Options{Root: filepath.Join(dir, "root")})
	wantError(t, err, "outside the root directory")
}

func TestReadSchema(t *testing.T) {
	const whole = `{"$id":"urn:a","$ref":"#/$defs/a","$defs":{"a":{},"unused":{}}}`
	dir := folder(t, map[string]string{
		"whole.json": whole,
		"split.yaml": "items: {$ref: item.yaml}",
		"item.yaml":  "type: string",
		"get.json":   `{"name":"a","schema":{"type":"null"},"validate":false}`,
		"api.yaml":   "openapi: 3.1.0",
	})
	for name, want := range map[string]string{
		"whole.json": whole,
		"split.yaml": `{"items":{"$ref":"#/$defs/item"},"$defs":{"item":{"type":"string"}}}`,
		"get.json":   `{"type":"null"}`,
	} {
		got, err := ReadSchema(filepath.Join(dir, name), "")
		if err != nil {
			t.Fatal(err)
		}
		wantText(t, got, want)
	}
	for name, want := range map[string]string{"api.yaml": "import it instead", ".": "is a directory", "gone.json": "gone.json: "} {
		_, err := ReadSchema(filepath.Join(dir, name), "")
		wantError(t, err, want)
	}
}

func TestOutputOfTheCLI(t *testing.T) {
	const one = `{"name":"/a","description":" d ","group":"","tags":["t"],"schema":{"$defs":{"unused":{}}},"examples":{"x":1},"validate":true,"requires":"r"}`
	const two = `{"name":"b","validate":false}`
	got := mustRead(t, one, Options{}).Types[0]
	got.Source = ""
	wantSameValue(t, got, decode(t, []byte(`{"Name":"/a","Description":" d ","Group":"","Tags":["t"],"Deprecated":false,"Schema":{"$defs":{"unused":{}}},
		"Example":null,"Examples":{"x":1},"Validate":true,"Requires":"r","FeatureFlags":null,"Archived":false,"ExampleHeaders":null,"SchemaVersions":null,"Source":"","NameFrom":"name","DataPath":""}`)))
	for _, list := range []string{one + "\n" + two + "\n", "[" + one + "," + two + "]", `{"items":[` + one + "," + two + "]}"} {
		wantNames(t, mustRead(t, list, Options{}), "/a", "b")
	}
}
