package mysqlserver

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
)

// guardScript reads the server's current process ID, or an empty line while it is stopped.
// The input ends when this process does, even if it is killed.
const guardScript = `
trap '' HUP INT TERM
pid=
while read -r line; do pid=$line; done
[ -z "$pid" ] || { kill -KILL "$pid"; sleep 1; }
rm -rf "$1"
`

// guard is a shell that kills the server and removes its directory when this process ends.
type guard struct {
	input   io.Writer
	cleanUp func() error // does the same at once, and may be called again
}

func startGuard(dir string) (*guard, error) {
	cmd := exec.CommandContext(context.Background(), "/bin/sh", "-c", guardScript, "sh", dir) //nolint:gosec // a constant script
	input, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("starting the server's guard: %w", err)
	}
	return &guard{input: input, cleanUp: sync.OnceValue(func() error {
		_ = input.Close() // nothing is buffered
		return cmd.Wait()
	})}, nil
}

func (g *guard) watch(server *os.Process) {
	_, _ = fmt.Fprintln(g.input, server.Pid) // cleanUp reports a guard that has died
}

// forget keeps the guard from killing another process that receives the same ID.
func (g *guard) forget() {
	_, _ = fmt.Fprintln(g.input)
}
