package kit

import (
	"bytes"
	"testing"
)

func TestProgressIsOneLineOnATerminal(t *testing.T) {
	var b bytes.Buffer
	p := Progress{w: &b, Terminal: true, state: &progressState{}}
	p.Show("", "1 of 2")
	p.Show("", "1 of 2")
	p.Show("", "2 of 2")
	p.End()
	p.End()
	if b.String() != "\r\x1b[K1 of 2\r\x1b[K2 of 2\n" {
		t.Errorf("%q", b.String())
	}
}

// Without a terminal, a change of the elapsed time alone prints nothing, and at most one
// line is printed each second.
func TestProgressElsewhereTellsChangesAlone(t *testing.T) {
	var b bytes.Buffer
	p := Progress{w: &b, state: &progressState{}}
	p.Show("0.1 s  ", "1 of 3")
	p.Show("0.2 s  ", "2 of 3") // within the second
	p.state.at = p.state.at.Add(-2 * progressEvery)
	p.Show("2.3 s  ", "2 of 3")
	p.state.at = p.state.at.Add(-2 * progressEvery)
	p.Show("4.4 s  ", "2 of 3") // the status is unchanged
	p.Show("4.5 s  ", "3 of 3")
	p.End()
	p.End()
	if b.String() != "0.1 s  1 of 3\n2.3 s  2 of 3\n4.5 s  3 of 3\n" {
		t.Errorf("%q", b.String())
	}
	b.Reset()
	p = Progress{w: &b, Terminal: true, state: &progressState{}}
	p.Show("0.1 s  ", "1 of 3")
	p.Show("0.2 s  ", "1 of 3")
	if b.String() != "\r\x1b[K0.1 s  1 of 3\r\x1b[K0.2 s  1 of 3" {
		t.Errorf("%q", b.String())
	}
}
