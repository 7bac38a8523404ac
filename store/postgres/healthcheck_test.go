package postgres

import (
	"strings"
	"testing"
)

func TestANodeThatCannotReadTheDataIsNotHealthy(t *testing.T) {
	o := newOutboxTest(t, Options{})
	exec(t, o.dsn, `UPDATE surehook.counters SET value = `+itoa(nodeFormat)+` WHERE name = 'format'`)
	if err := o.s.Health(t.Context()); err != nil {
		t.Errorf("with its own format: %v", err)
	}
	exec(t, o.dsn, `UPDATE surehook.counters SET value = value + 1 WHERE name = 'format'`)
	if err := o.s.Health(t.Context()); err == nil || !strings.Contains(err.Error(), "upgrade this node") {
		t.Errorf("with a newer format: %v", err)
	}
}
