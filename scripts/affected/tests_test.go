package main

import (
	"strings"
	"testing"
)

func TestAChangeSelectsTheTestsThatUseIt(t *testing.T) {
	committed := map[string]string{
		"internal/testkit/kit.go": `package testkit
			type Server struct{}
			func Start() Server { return Server{} }
			func (Server) Stop() { println("stop") }
			func Wait() { poll() }
			func poll() { println("poll") }`,
		"a/a_test.go": `package a
			import "m/internal/testkit"
			var cases = []string{"case"}
			func helper() { println(cases) }
			func TestMain() { println("main") }
			func TestPlain() { println("plain") }
			func TestHelper() { helper() }
			func TestWait() { testkit.Wait() }
			func TestStop() { testkit.Start().Stop() }`,
		"a/a.go":           `package a; const product = 1`,
		"a/testdata/input": "input",
		"b/b_test.go": `package b; func helper() {}; func TestOther() { helper() }
			type fake struct{}
			func (*fake) String() string { return "fake" }
			func TestFake() { println(new(fake)) }`,
	}
	const everyTest = "m/a TestPlain TestHelper TestWait TestStop"
	root := repository(t)
	for name, content := range committed {
		write(t, root, name, content)
	}
	git(t, root, "add", ".")
	git(t, root, "commit", "-m", "tests")

	for _, c := range []struct{ name, file, from, to, want string }{
		{"test", "a/a_test.go", `"plain"`, `1`, "m/a TestPlain"},
		{"comment", "a/a_test.go", `println("plain")`, "\n// why\nprintln(\"plain\")\n", ""},
		{"table", "a/a_test.go", `"case"`, `""`, "m/a TestHelper"},
		{"TestMain", "a/a_test.go", `"main"`, `1`, everyTest},
		{"testdata", "a/testdata/input", "input", "", everyTest},
		{"shared function", "internal/testkit/kit.go", `"poll"`, `1`, "m/a TestWait"},
		{"shared method", "internal/testkit/kit.go", `"stop"`, `1`, "m/a TestStop"},
		{"method of an interface", "b/b_test.go", `"fake"`, `""`, "m/b TestFake"},
		{"product", "a/a.go", "1", "2", ""},
		{"untracked file", "b/new_test.go", "", "package b; func TestNew() {}; func Testify() {}", "m/b TestNew"},
	} {
		t.Run(c.name, func(t *testing.T) {
			git(t, root, "stash", "--include-untracked")
			write(t, root, c.file, strings.Replace(committed[c.file], c.from, c.to, 1))
			lines, err := changedTests(t.Context(), root, "HEAD")
			if err != nil {
				t.Fatal(err)
			}
			if got := strings.Join(lines, "\n"); got != c.want {
				t.Errorf("selected %q, want %q", got, c.want)
			}
		})
	}
}
