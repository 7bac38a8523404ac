package postgres

import (
	"strings"
	"testing"
	"time"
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

// Each announcement wakes every node's renewal, including the sender's, which would then never pause.
func TestANodeThatCannotRegisterAgainAnnouncesNothing(t *testing.T) {
	o := newOutboxTest(t, Options{})
	o.s.renewing.Lock()
	defer o.s.renewing.Unlock()
	exec(t, o.dsn, `UPDATE surehook.counters SET value = `+itoa(nodeFormat+1)+` WHERE name = 'format'; DELETE FROM surehook.nodes`)
	expired := o.s.Lease()
	expired.Until = time.Now()
	o.s.lease.Store(&expired)
	if _, err := o.admin.Exec(t.Context(), `LISTEN surehook`); err != nil {
		t.Fatal(err)
	}
	if err := o.s.renew(t.Context()); err == nil || !strings.Contains(err.Error(), "upgrade this node") {
		t.Fatalf("the renewal: %v", err)
	}
	exec(t, o.dsn, `NOTIFY surehook, 'end'`)
	for {
		n, err := o.admin.WaitForNotification(t.Context())
		switch {
		case err != nil:
			t.Fatal(err)
		case n.Payload == "nodes":
			t.Fatal("it announced a change of the nodes")
		case n.Payload == "end":
			return
		}
	}
}
