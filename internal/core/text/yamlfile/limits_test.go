package yamlfile

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"go.yaml.in/yaml/v3"
)

// pieces combine into YAML of every style, and into many mistakes.
var pieces = []string{"a", "b c", "k: ", "k: ", "k:", "k:\n", "k:\n  ", "\n", "\n", "\n ", "\n  ", "\n    ", "\nk: ", "\n  k: ", "\n- ", "\n  - ", "- ", "? ", "\n: ", ": ", ":",
	"[", "]", "{", "}", ", ", ",", "[a, b]", "{a: b, c}", "[a: b]", "&x ", "&y ", "&x\n", "*x ", "*y", "\nk: *x", "\n- *y", "!t ", "!!str ", "|\n", "|\n  ", ">-\n ", "|2\n   ", "|+1\n",
	`"`, "'", `"a: [b"`, `'it''s, - '`, `\`, `\"`, " # [c", "#", "\r\n", "\r", "\u0085", "\u2028", "é", "\u00a0", "—", "\t", " ", "-", "?", "---\n", "\n...\n", "<<: ", "%"}

// expanded returns the size of a node, or -1 nodes if it contains itself.
func expanded(n *yaml.Node, depth int) size {
	if depth > 40 {
		return size{nodes: -1}
	}
	n = cmp.Or(n.Alias, n)
	total := size{nodes: 1, bytes: len(n.Value)}
	for _, child := range n.Content {
		part := expanded(child, depth+1)
		if part.nodes < 0 {
			return part
		}
		total.nodes += part.nodes
		total.bytes += part.bytes
	}
	return total
}

func TestTheMeterAgreesWithTheLibrary(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	valid := 0
	for range 40_000 {
		text := []string{"", "k: &x\n- [a]\nk: &y b\n", "- &x\n  k: v\n- &y [a]\n"}[r.IntN(3)]
		for range 1 + r.IntN(10) {
			text += pieces[r.IntN(len(pieces))]
		}
		root, _ := parseYAML([]byte(text))
		if root == nil {
			continue
		}
		valid++
		want := expanded(root, 0)
		m := newMeter(strings.NewReader(text), Large)
		bad := m.run()
		switch {
		case (bad != nil) != (want.nodes < 0):
			t.Fatalf("%q: the problem is %v, and there are %d nodes", text, bad, want.nodes)
		case bad != nil:
		case m.total.bytes < want.bytes/2: // an escape such as \L is shorter than its character
			t.Fatalf("%q: measured %d bytes of %d", text, m.total.bytes, want.bytes)
		case m.deepest > 0 && below(root, m.deepest-2) == nil, !strings.Contains(text, "[") && below(root, m.deepest+1) != nil:
			t.Fatalf("%q: measured %d levels", text, m.deepest)
		case m.total.nodes < want.nodes, m.total.nodes > want.nodes && !strings.Contains(text, "?"):
			t.Fatalf("%q: measured %d nodes of %d", text, m.total.nodes, want.nodes)
		}
	}
	if valid < 3000 {
		t.Errorf("only %d documents were valid", valid)
	}
}

func TestTheMeterReadsAcrossItsWindow(t *testing.T) {
	const entry = "- k: \"a\\\"\"\r\n  t: |\r\n    [a, —]\r\n  é: [a, 'b'] # c\r\n"
	const entries = windowBytes // an odd length puts each byte of the entry at a window's end
	m := newMeter(iotest.HalfReader(strings.NewReader(strings.Repeat(entry, entries))), Large)
	if bad := m.run(); bad != nil || m.total.nodes != 1+9*entries || m.line != 1+4*entries {
		t.Errorf("%v: %d nodes in %d lines", bad, m.total.nodes, m.line)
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
		"a long tag prefix":        {"%TAG !a! " + long + "\n---\n" + strings.Repeat("- !a!b c\n", 1000), "repeats more than 32 MiB"},
		"nested aliases":           {chain(40, "[*, *, *]"), "more than 500000 keys"},
		"merge keys":               {chain(40, "{<<: [*, *]}"), "more than 500000 keys"},
		"a recursive alias":        {"a: &a\n- *a", "line 2: has an alias that contains itself"},
		"deep aliases":             {chain(70, "[*]"), "64 levels"},
		"deep lists":               {strings.Repeat("- ", 20_000), "64 levels"},
		"deep pairs in lists":      {strings.Repeat("[a: ", 40) + strings.Repeat("]", 40), "64 levels"},
		"deep JSON":                {strings.Repeat("[", 65) + strings.Repeat("]", 65), "64 levels"},
		"many values":              {"[" + strings.Repeat("1,", 500_000) + "1]", "more than 500000 keys"},
		"many comments":            {strings.Repeat("#\n", 500_000), "more than 500000 keys"},
		"many anchors":             {strings.Repeat("&a ", maxAnchors+1), "100000 anchors"},
		"many empty documents":     {strings.Repeat("---\n", 2000), "1000 document markers"},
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

func TestTextInsideScalarsIsNotCounted(t *testing.T) {
	inner := strings.Repeat("[a, *b, ", 1000)
	text := fmt.Sprintf("---\n---\na: |\n  %[1]s\nb: '%[1]s'\nc: x%[1]s # %[1]s\n---\n", inner)
	if _, err := ParseWithin("file", []byte(text), Limits{Nodes: 8, Depth: 2}); err != nil {
		t.Error(err)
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
