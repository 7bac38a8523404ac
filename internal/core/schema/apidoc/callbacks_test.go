package apidoc

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func postOf(schema string) string {
	return "{post: {requestBody: {content: {application/json: {schema: " + schema + "}}}}}"
}

func TestCallbacksBecomeTypes(t *testing.T) {
	document := fmt.Sprintf(`openapi: 3.0.3
paths:
  /a:
    post:
      operationId: createA
      tags: [Orders]
      callbacks:
        shared: {$ref: '#/components/callbacks/Shared'}
        copied: {'{$request.body#/url}': %[1]s, x-note: text}
        done: {'{$url}': %[1]s}
  /b/{id}:
    put:
      x-internal: true
      x-svix-feature-flag: beta
      callbacks:
        shared: {$ref: '#/components/callbacks/Shared'}
        done: {'{$url}': %[2]s}
    get:
      callbacks:
        copied: {'{$request.query.url}': %[1]s}
        job: {'{$url}/started': %[1]s, '{$request.body#/failed}': %[2]s}
components:
  callbacks:
    Shared: {'{$url}': %[2]s}
    unused: {'{$url}': %[1]s}
  schemas:
    Count: {type: integer, nullable: true}
`, postOf("{type: string}"), postOf("{$ref: '#/components/schemas/Count'}"))
	result := mustRead(t, document, Options{})
	wantNames(t, result, "shared", "copied", "done.createA", "done.put_b_id", "job.started", "job.failed", "unused")
	wantValidation(t, result.Types[0].Schema, map[string]bool{"1": true, "null": true, `"a"`: false})
	if shared := result.Types[0]; !shared.Archived || !slices.Equal(shared.FeatureFlags, []string{"beta"}) {
		t.Errorf("want the restrictions of every operation, got %+v", shared)
	}
	if copied := result.Types[1]; copied.Archived || copied.Group != "Orders" {
		t.Errorf("want a public type in its operation's group, got %+v", copied)
	}

	result = mustRead(t, document+"x-webhooks: {paid: "+postOf("{type: string}")+"}", Options{})
	wantNames(t, result, "paid")
	wantWarnings(t, result, "the callbacks are left out")

	_, err := Read([]byte(strings.Replace(document, "callbacks/Shared", "callbacks/Missing", 1)), Options{})
	wantError(t, err, "Missing")
}

func TestCallbacksAreReadFromOtherFiles(t *testing.T) {
	dir := folder(t, map[string]string{
		"api.yaml":     "openapi: 3.0.3\npaths: {/a: {$ref: paths/a.yaml}}",
		"paths/a.yaml": "post: {callbacks: {paid: {'{$url}': " + postOf("{type: string}") + "}}}",
	})
	wantNames(t, mustReadPath(t, dir, Options{}), "paid")
	wantNames(t, mustReadPath(t, dir+"/api.yaml", Options{}), "paid")
}
