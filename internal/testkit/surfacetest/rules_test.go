package surfacetest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func factsOf(lines []string) facts {
	f := facts{}
	for _, line := range lines {
		f.add(line)
	}
	return f
}

func TestComparisonTellsBreaksFromAdditions(t *testing.T) {
	for name, c := range map[string]struct {
		recorded, current []string
		want              difference
	}{
		"no change": {
			recorded: []string{"a", "a requires x"},
			current:  []string{"a", "a requires x"},
		},
		"a new promise": {
			recorded: []string{"a"},
			current:  []string{"a", "b"},
			want:     difference{additions: []string{"b"}},
		},
		"a lost promise": {
			recorded: []string{"a", "b"},
			current:  []string{"a"},
			want:     difference{breaks: []string{"removed or changed: b"}},
		},
		"a requirement on a recorded subject": {
			recorded: []string{"a is text"},
			current:  []string{"a is text", "a requires x"},
			want:     difference{breaks: []string{"new requirement: a requires x"}},
		},
		"a requirement on a new subject": {
			recorded: []string{"ab"},
			current:  []string{"ab", "a requires x"},
			want:     difference{additions: []string{"a requires x"}},
		},
		"a lifted requirement": {
			recorded: []string{"a requires x"},
			want:     difference{additions: []string{"a no longer requires x"}},
		},
		"a requirement that stays lifted": {
			recorded: []string{"a requires x", "a no longer requires x"},
		},
		"a requirement that returns": {
			recorded: []string{"a requires x", "a no longer requires x"},
			current:  []string{"a requires x"},
			want:     difference{breaks: []string{"new requirement: a requires x"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := compare(factsOf(c.recorded), factsOf(c.current))
			if !slices.Equal(got.breaks, c.want.breaks) {
				t.Errorf("breaks = %q, want %q", got.breaks, c.want.breaks)
			}
			if !slices.Equal(got.additions, c.want.additions) {
				t.Errorf("additions = %q, want %q", got.additions, c.want.additions)
			}
		})
	}
}

func TestALimitMayOnlyBeRelaxed(t *testing.T) {
	recorded := factsOf([]string{
		"a requires length >= 2",
		"a requires length <= 9",
		"a no longer requires length <= 9",
		"a requires length <= 20",
	})
	for line, want := range map[string]bool{
		"a requires length >= 1":   false,
		"a requires length >= 3":   true,
		"a requires length <= 100": false,
		"a requires length <= 15":  true,
		"a requires items <= 100":  true,
	} {
		if got := tightens(recorded, line); got != want {
			t.Errorf("tightens(%q) = %t, want %t", line, got, want)
		}
	}
}

func TestOnlyAnUpdateWithoutABreakChangesTheSnapshot(t *testing.T) {
	const before = "cli b\ngo x\n"
	for name, c := range map[string]struct {
		current           []string
		update            bool
		wantErr, wantFile string
	}{
		"an addition":        {current: []string{"a", "b"}, wantErr: "run make surface", wantFile: before},
		"a recorded one":     {current: []string{"a", "b"}, update: true, wantFile: "cli a\n" + before},
		"a break, on update": {current: []string{"a"}, update: true, wantErr: "removed or changed: b", wantFile: before},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), snapshotFile)
			must(t, os.WriteFile(path, []byte(before), 0o600))
			err := checkSection(path, "cli", factsOf(c.current), c.update)
			if c.wantErr == "" {
				must(t, err)
			} else if !strings.Contains(fmt.Sprint(err), c.wantErr) {
				t.Errorf("error = %v, want one that contains %q", err, c.wantErr)
			}
			after, err := os.ReadFile(path)
			must(t, err)
			if string(after) != c.wantFile {
				t.Errorf("snapshot = %q, want %q", after, c.wantFile)
			}
		})
	}
}

// change is an edit of a source text.
type change struct {
	old, new string
	breaks   bool
}

func checkChanges(t *testing.T, source string, describe func(string) facts, changes []change) {
	t.Helper()
	for _, c := range changes {
		if !strings.Contains(source, c.old) {
			t.Fatalf("the source should contain %q", c.old)
		}
		d := compare(describe(source), describe(strings.Replace(source, c.old, c.new, 1)))
		if got := len(d.breaks) > 0; got != c.breaks {
			t.Errorf("replacing %q with %q: breaks = %q, want a break: %t", c.old, c.new, d.breaks, c.breaks)
		}
	}
}

func TestGoChangesAreClassified(t *testing.T) {
	const source = `package p
		const Limit = 10
		type Store interface { Get(id string) error }
		type Sealed interface { sealed() }
		type Event struct { ID string "json:\"id\""; base }
		type base struct { Owner string }
		type result struct { Count int }
		func (Event) Size() result { return result{} }`
	describe := func(source string) facts {
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, "p.go", source, 0)
		must(t, err)
		p, err := new(types.Config).Check(module+"/p", fset, []*ast.File{file}, nil)
		must(t, err)
		return describeGo([]*types.Package{p})
	}
	checkChanges(t, source, describe, []change{
		{"id string", "key string", false},
		{"sealed()", "sealed(); Close()", false},
		{"Count int", "Count, Total int", false},
		{"const", "type Closer interface { Close() }; const", false},
		{"= 10", "= 11", true},
		{"id string", "id ...string", true},
		{"error }", "error; Close() }", true},
		{"error }", "error; seal() }", true},
		{`\"id\"`, `\"key\"`, true},
		{"Owner string", "owner string", true},
		{"Owner string", "Owner string; tags []string", true}, // Event is no longer comparable
		{"Count int", "Count int64", true},
		{"(Event)", "(*Event)", true},
	})
}

func TestOpenAPIChangesAreClassified(t *testing.T) {
	const document = `{
		"paths": {"/events": {"post": {
			"parameters": [{"in": "query", "name": "wait", "schema": {"type": "boolean"}}],
			"requestBody": {"content": {"application/json": {"schema": {"$ref": "#/components/schemas/Input"}}}},
			"responses": {"202": {"content": {"application/json": {"schema": {"$ref": "#/components/schemas/Receipt"}}}}}
		}}},
		"components": {"schemas": {
			"Input": {"required": ["type"], "properties": {"type": {"type": "string", "maxLength": 64}, "mode": {"enum": ["a", "b"]}}},
			"Receipt": {"required": ["id"], "properties": {"id": {"type": "integer"}, "note": {}}}
		}}
	}`
	checkChanges(t, document, describeOpenAPI, []change{
		{`["type"]`, `[]`, false},
		{`64`, `128`, false},
		{`"string"`, `["string", "null"]`, false},
		{`"b"]`, `"b", "c"]`, false},
		{`"mode"`, `"owner": {"maxLength": 8}, "mode"`, false},
		{`["id"]`, `["id", "note"]`, false},
		{`"post"`, `"put"`, true},
		{`"wait"`, `"wait", "required": true`, true},
		{`"requestBody": {`, `"requestBody": {"required": true, `, true},
		{`["type"]`, `["type", "mode"]`, true},
		{`64`, `32`, true},
		{`64`, `64, "enum": ["x"]`, true},
		{`, "b"]`, `]`, true},
		{`"202"`, `"200"`, true},
		{`["id"]`, `[]`, true},
		{`"integer"`, `["integer", "null"]`, true},
		{`, "note": {}`, ``, true},
	})
}
