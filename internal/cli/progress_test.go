package cli

import (
	"bytes"
	"testing"
)

func TestProgressIsOneLineOnATerminal(t *testing.T) {
	var b bytes.Buffer
	p := progress{w: &b, terminal: true, state: &progressState{}}
	p.show("", "1 of 2")
	p.show("", "1 of 2")
	p.show("", "2 of 2")
	p.end()
	p.end()
	if b.String() != "\r\x1b[K1 of 2\r\x1b[K2 of 2\n" {
		t.Errorf("%q", b.String())
	}
}

// Away from a terminal a clock that goes on is no news, and there is one line a
// second at most.
func TestProgressElsewhereTellsChangesAlone(t *testing.T) {
	var b bytes.Buffer
	p := progress{w: &b, state: &progressState{}}
	p.show("0.1 s  ", "1 of 3")
	p.show("0.2 s  ", "2 of 3") // within the second
	p.state.at = p.state.at.Add(-2 * progressEvery)
	p.show("2.3 s  ", "2 of 3")
	p.state.at = p.state.at.Add(-2 * progressEvery)
	p.show("4.4 s  ", "2 of 3") // no news
	p.show("4.5 s  ", "3 of 3")
	p.end()
	p.end()
	if b.String() != "0.1 s  1 of 3\n2.3 s  2 of 3\n4.5 s  3 of 3\n" {
		t.Errorf("%q", b.String())
	}
	b.Reset()
	p = progress{w: &b, terminal: true, state: &progressState{}}
	p.show("0.1 s  ", "1 of 3")
	p.show("0.2 s  ", "1 of 3")
	if b.String() != "\r\x1b[K0.1 s  1 of 3\r\x1b[K0.2 s  1 of 3" {
		t.Errorf("%q", b.String())
	}
}
