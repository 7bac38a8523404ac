package kit

import (
	"bytes"
	"testing"
)

func TestTablesAlign(t *testing.T) {
	rows := [][]Cell{{Text("Łódź"), Count(7), {Text: "dead", Colour: Red}}, {Text("x"), Count(12345), Text("ok")}}
	for colours, want := range map[bool]string{
		false: "NAME      N  STATE\nŁódź      7  dead\nx     12345  ok\n",
		true:  "\x1b[1mNAME\x1b[0m      \x1b[1mN\x1b[0m  \x1b[1mSTATE\x1b[0m\nŁódź      7  \x1b[31mdead\x1b[0m\nx     12345  ok\n",
	} {
		var b bytes.Buffer
		o := &Output{W: &b, colour: colours}
		if err := o.Table([]string{"NAME", "N", "STATE"}, rows); err != nil || b.String() != want {
			t.Errorf("%q, %v", b.String(), err)
		}
	}
}

func TestColoursOnATerminalAlone(t *testing.T) {
	for _, c := range []struct {
		environ  []string
		terminal bool
		want     bool
	}{{nil, true, true}, {nil, false, false}, {[]string{"NO_COLOR=1"}, true, false}, {[]string{"NO_COLOR="}, true, true}, {[]string{"TERM=dumb"}, true, false}} {
		if got := (&CLI{Env: Env{Environ: c.environ}}).colours(c.terminal); got != c.want {
			t.Errorf("%v, terminal %v: %v", c.environ, c.terminal, got)
		}
	}
}

func TestStrangersTextCannotSteerTheTerminal(t *testing.T) {
	if got := Printable("a\x1b[2Jb\u202ec\nd\te é🚀"); got != "a�[2Jb�c\nd\te é🚀" {
		t.Errorf("%q", got)
	}
}

func TestOneIsNotMany(t *testing.T) {
	for n, want := range map[int]string{0: "0 old keys were", 1: "1 old key was", 2: "2 old keys were"} {
		if got := Plural(n, "old key was", "old keys were"); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
