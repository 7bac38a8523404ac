package brokers

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/nodetest"
)

// The manual's recipe for brokers that are not built in.
func TestRedisBridge(t *testing.T) {
	t.Parallel()
	python := testkit.Venv(t, "bridge", "../../examples/bridge/requirements.txt")
	addr := testkit.FreeAddr(t)
	server := exec.CommandContext(t.Context(), testkit.Program(t, "redis-server"), "--bind", "127.0.0.1", "--port", port(addr), "--save", "", "--dir", t.TempDir())
	check(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() }) // the test's context kills it
	redis := func(commands string) string {
		cmd := exec.CommandContext(t.Context(), testkit.Program(t, "redis-cli"), "-p", port(addr))
		cmd.Stdin = strings.NewReader(commands)
		out, _ := cmd.Output() // callers check the output
		return strings.TrimSpace(string(out))
	}
	testkit.WaitFor(t, patience, "Redis to start", func() bool { return redis("PING") == "PONG" })

	const messages = 300
	var commands strings.Builder
	commands.WriteString("XADD events * event 'not JSON'\n")
	for _, m := range numbered(0, messages) {
		fmt.Fprintf(&commands, "XADD events * event '%s'\n", m.body)
	}
	redis(commands.String())

	n := newNode(t, "", nil, "")
	r := n.subscribe()
	for _, killAfter := range []int{20, 120, messages} {
		bridge := exec.CommandContext(t.Context(), python, "../../examples/bridge/redis_streams.py")
		bridge.Env = []string{"REDIS_URL=redis://" + addr, "SUREHOOK_URL=http://" + n.Addr, "SUREHOOK_KEY=" + nodetest.AdminKey}
		bridge.Stderr = &n.Log
		check(t, bridge.Start())
		r.await(t, killAfter)
		check(t, bridge.Process.Kill())
		_ = bridge.Wait() // it reports the kill
	}
	expectOneEventEach(t, n, r, messages, true)
	if got := redis("XLEN events:bad"); got != "1" {
		t.Errorf("%s bad entries", got)
	}
}
