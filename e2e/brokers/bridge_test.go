package brokers

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/nodetest"
)

// startRedis returns functions that run commands on a new server, and start a bridge from it.
func startRedis(t *testing.T) (redis func(commands string) string, startBridge func(*node) *exec.Cmd) {
	python := testkit.Venv(t, "bridge", "../../examples/bridge/requirements.txt")
	addr := testkit.FreeAddr(t)
	server := exec.CommandContext(t.Context(), testkit.Program(t, "redis-server"), "--bind", "127.0.0.1", "--port", port(addr), "--save", "", "--dir", t.TempDir())
	check(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() }) // the test's context kills it
	redis = func(commands string) string {
		cmd := exec.CommandContext(t.Context(), testkit.Program(t, "redis-cli"), "-p", port(addr))
		cmd.Stdin = strings.NewReader(commands)
		out, _ := cmd.Output() // callers check the output
		return strings.TrimSpace(string(out))
	}
	testkit.WaitFor(t, patience, "Redis to start", func() bool { return redis("PING") == "PONG" })
	return redis, func(n *node) *exec.Cmd {
		bridge := exec.CommandContext(t.Context(), python, "../../examples/bridge/redis_streams.py")
		bridge.Env = []string{"REDIS_URL=redis://" + addr, "SUREHOOK_URL=http://" + n.Addr, "SUREHOOK_KEY=" + nodetest.AdminKey, "QUOTA_RETRY_SECONDS=0.1"}
		bridge.Stderr = &n.Log
		check(t, bridge.Start())
		return bridge
	}
}

// The manual's recipe for brokers that are not built in.
func TestRedisBridge(t *testing.T) {
	t.Parallel()
	redis, startBridge := startRedis(t)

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
		bridge := startBridge(n)
		r.await(t, killAfter)
		check(t, bridge.Process.Kill())
		_ = bridge.Wait() // it reports the kill
	}
	expectOneEventEach(t, n, r, messages, true)
	if got := redis("XLEN events:bad"); got != "1" {
		t.Errorf("%s bad entries", got)
	}
}

func TestRedisBridgeDelaysOnlyTheTenantOverItsQuota(t *testing.T) {
	t.Parallel()
	testkit.AvoidMidnight()
	redis, startBridge := startRedis(t)
	for i, tenant := range []string{"full", "full", "other", "full", "other"} {
		redis(fmt.Sprintf(`XADD events * event '{"type":"a","tenant_id":%q,"owner":"o","data":%d}'`, tenant, i))
	}
	n := newNode(t, "", nil, "")
	n.Call("PUT", "/v1/tenants/full", `{"quota":{"events_per_day":1}}`)
	r := n.subscribe()
	first := startBridge(n)
	r.await(t, 3)
	check(t, first.Process.Kill())
	_ = first.Wait() // it reports the kill

	second := startBridge(n)
	t.Cleanup(func() { _ = second.Wait() }) // the test's context kills it
	n.Call("PATCH", "/v1/tenants/full", `{"quota":null}`)
	if late := r.await(t, 5)[3:]; string(late[0].Data) != "1" || string(late[1].Data) != "3" {
		t.Errorf("the delayed events are %+v", late)
	}
}
