package testkit

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"testing"
)

// Build compiles the surehook command to path.
func Build(ctx context.Context, path string) error {
	cmd := exec.CommandContext(ctx, "go", "build", "-pgo=off", "-o", path, "github.com/surehook/surehook/cmd/surehook") //nolint:gosec // the test chooses the output path
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building surehook: %w\n%s", err, out)
	}
	return nil
}

// FreeAddr returns an unused loopback address, for a server whose port has to
// be known before it starts.
func FreeAddr(t testing.TB) string {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	return l.Addr().String()
}
