package yamlfile

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

// pieces combine into YAML of every style, and into many mistakes.
var pieces = []string{"a", "b c", "k: ", "k: ", "k:", "k:\n", "k:\n  ", "\n", "\n", "\n ", "\n  ", "\n    ", "\nk: ", "\n  k: ", "\n- ", "\n  - ", "- ", "? ", "\n: ", ": ", ":",
	"[", "]", "{", "}", ", ", ",", "[a, b]", "{a: b, c}", "[a: b]", "&x ", "&y ", "&x\n", "*x ", "*y", "\nk: *x", "\n- *y", "!t ", "!!str ", "|\n", "|\n  ", ">-\n ", "|2\n   ", "|+1\n",
	`"`, "'", `"a: [b"`, `'it''s, - '`, `\`, `\"`, " # [c", "#", "\r\n", "\r", "\u0085", "\u2028", "é", "\u00a0", "—", "\t", " ", "-", "?", "---\n", "\n...\n", "<<: ", "%",
	`["a":1,"b":2]`, "[?a,?b]"}

func countNodes(n *yaml.Node) int {
	nodes := 1
	for _, child := range n.Content {
		nodes += countNodes(child)
	}
	return nodes
}

func TestPunctuationBoundsTheNodes(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	valid := 0
	for range 40_000 {
		text := []string{"", "k: &x\n- [a]\nk: &y b\n", "- &x\n  k: v\n- &y [a]\n"}[r.IntN(3)]
		for range 1 + r.IntN(10) {
			text += pieces[r.IntN(len(pieces))]
		}
		root, _ := parseYAML([]byte(text), Large)
		if root == nil {
			continue
		}
		valid++
		if nodes, estimate := countNodes(root), estimateNodes([]byte(text)); nodes > 1+estimate {
			t.Fatalf("%q has %d nodes, but the estimate is %d", text, nodes, estimate)
		}
	}
	if valid < 3000 {
		t.Errorf("only %d documents were valid", valid)
	}
}

// chain returns anchors of which each repeats the previous one.
func chain(links int, format string) string {
	text := "a0: &a0 {x: y}\n"
	for i := 1; i < links; i++ {
		text += fmt.Sprintf("a%d: &a%d %s\n", i, i, strings.ReplaceAll(format, "*", fmt.Sprint("*a", i-1)))
	}
	return text
}

func TestInputPastTheLimitsIsRefused(t *testing.T) {
	long := strings.Repeat("x", 60_000)
	for name, c := range map[string]struct{ text, want string }{
		"aliases of a long string": {"a: &a " + long + "\nb: [" + strings.Repeat("*a,", 20_000) + "]", "line 2: repeats more than 32 MiB"},
		"aliases of a long key":    {"a: &a\n  ? " + long + "\nb: [" + strings.Repeat("*a,", 20_000) + "]", "repeats more than 32 MiB"},
		"a long tag prefix":        {"%TAG !a! " + long + "\n---\n" + strings.Repeat("- !a!b c\n", 1000), "%TAG directive"},
		"nested aliases":           {chain(40, "[*, *, *]"), "more than 500000 keys"},
		"merge keys":               {chain(40, "{<<: [*, *]}"), "more than 500000 keys"},
		"a recursive alias":        {"a: &a\n- *a", "line 2: has an alias that contains itself"},
		"deep aliases":             {chain(70, "[*]"), "64 levels"},
		"deep lists":               {strings.Repeat("- ", 20_000), "64 levels"},
		"deep pairs in lists":      {strings.Repeat("[a: ", 40) + strings.Repeat("]", 40), "64 levels"},
		"deep JSON":                {strings.Repeat("[", 65) + strings.Repeat("]", 65), "64 levels"},
		"many values":              {"[" + strings.Repeat("1,", 500_000) + "1]", "more than 500000 keys"},
		"many YAML values":         {strings.Repeat("- a\n", 500_001), "more than 500000 keys"},
		"many empty documents":     {strings.Repeat("---\n", 500_001), "more than 500000 keys"},
		"a long flow list":         {"- [" + strings.Repeat("&a ", 2*maxPunctuation), "250000 punctuation characters"},
		"a line of strings":        {"a: 1\n" + strings.Repeat(`""`, maxPunctuation), "250000 punctuation characters"},
		"many comments":            {strings.Repeat("#\n", 500_001), "more than 500000 keys"},
		"two documents":            {"a: 1\n---\nb: 2", "line 2: a second YAML document"},
		"two scalar documents":     {"a\n---\nb", "line 2: a second YAML document"},
		"two encodings":            {"\ufeff\xff\xfea\x00", "mixes encodings"},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := Parse("file", []byte(c.text)); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

func TestInputAtTheLimitsIsRead(t *testing.T) {
	for _, text := range []string{
		"---\n---\na:\n- https://a.test/b-c\n- -1\n---\n",
		"a: &a\n- b\nc: *a\n",
		`{"a": ["b, [c, [d, [e", 1, 2, 3, 4]}`,
	} {
		if _, err := ParseWithin("file", []byte(text), Limits{Nodes: 8, Depth: 2}); err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestPunctuationIsLimitedInEachBlock(t *testing.T) {
	entry := "- a: '" + strings.Repeat("*", maxPunctuation/2) + "'\n"
	if _, err := Parse("file", []byte(strings.Repeat(entry, 4))); err != nil {
		t.Error(err)
	}
}

func TestSyntaxErrorsHaveTheirLine(t *testing.T) {
	for text, want := range map[string]string{
		"a: b: c":                "line 1: is not valid YAML: mapping values are not allowed in this context; check the indentation",
		"a:\n  b: 1\n c: 2\n":    "line 3: is not valid YAML",
		"a: 1\nb: 'c\nd: 2\n":    "that starts at line 2",
		"a: 1\nb: [\n":           "line 2: is not valid YAML",
		"a: 1\nb\x00:\x00\n\x00": "may mix encodings",
		"a: 1\nb: *c\n":          "line 2: is not valid YAML: unknown anchor 'c'",
		"a: 1\nb: M\xfcller\n":   "line 2: is not UTF-8",
		"{\"a\": \"M\xfcller\"}": "line 1: is not UTF-8",
	} {
		if _, err := Parse("file", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestRepeatedMistakesAreCapped(t *testing.T) {
	root, err := Parse("file", []byte("- &a {"+strings.Repeat("k", 1000)+": 1}\n"+strings.Repeat("- *a\n", maxProblems)))
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range root.List() {
		entry.Fields("name")
	}
	if problems := root.Problems(); len(problems) != maxProblems || len(problems[0].Path) > maxPath {
		t.Errorf("%d problems, starting with %v", len(problems), problems[0])
	}
}

func TestFilesAndPipesHaveASizeLimit(t *testing.T) {
	text := strings.Repeat("x", 1025)
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, limit := range []int64{1024, 1025} {
		_, fileErr := ReadFile(path, limit)
		_, pipeErr := ReadAll(strings.NewReader(text), limit)
		if fits := limit == 1025; (fileErr == nil) != fits || (pipeErr == nil) != fits {
			t.Errorf("limit %d: %v, %v", limit, fileErr, pipeErr)
		}
	}
}
