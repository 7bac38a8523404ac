package nodetest

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/testkit"
)

// Clock shifts the clocks of one node's process, in whole seconds. The machine's clock stays as it is.
type Clock struct {
	node            *Node
	file            *os.File
	wall, monotonic time.Duration
}

// ShiftableClock makes the node run a binary with two extra files from testdata, which add
// the offsets in a shared file to every reading of a clock. They need Linux on amd64.
func (n *Node) ShiftableClock() *Clock {
	n.t.Helper()
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		n.t.Skip("shifting a process's clock needs Linux on amd64")
	}
	testkit.DependOnSources(n.t)
	var err error
	n.binary, err = shiftableBinary()
	n.check(err)
	c := &Clock{node: n}
	c.file, err = os.Create(filepath.Join(n.t.TempDir(), "clock"))
	n.check(err)
	n.t.Cleanup(func() { n.check(c.file.Close()) })
	n.Env = append(n.Env, "SHIFTED_CLOCK="+c.file.Name())
	c.write()
	return c
}

var shiftableBinary = sync.OnceValues(func() (string, error) {
	root, err := testkit.ModuleRoot()
	if err != nil {
		return "", err
	}
	files := map[string]string{}
	for _, name := range []string{"shift.go", "shift_amd64.s"} {
		files[filepath.Join(root, "cmd/surehook", name)] = filepath.Join(root, "internal/testkit/nodetest/testdata", name+".txt")
	}
	overlay, err := os.CreateTemp("", "overlay")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.Remove(overlay.Name()) }()
	if err := json.NewEncoder(overlay).Encode(map[string]any{"Replace": files}); err != nil {
		return "", err
	}
	if err := overlay.Close(); err != nil {
		return "", err
	}
	return testkit.BuildShared("surehook-shiftable", "-overlay", overlay.Name(), "-ldflags=-w -checklinkname=0")
})

// Step moves only the wall clock, as NTP or the end of a suspend does.
func (c *Clock) Step(d time.Duration) {
	c.wall += d
	c.write()
}

// Pass lets time pass. The node's timers fire, and its requests in flight time out.
func (c *Clock) Pass(d time.Duration) {
	http.DefaultClient.CloseIdleConnections() // the node is about to close them
	c.wall += d
	c.monotonic += d
	c.write()
}

func (c *Clock) write() {
	offsets := binary.LittleEndian.AppendUint64(nil, uint64(c.wall/time.Second))
	offsets = binary.LittleEndian.AppendUint64(offsets, uint64(c.monotonic/time.Second))
	_, err := c.file.WriteAt(offsets, 0)
	c.node.check(err)
}

// SetDatabaseClock sets the clock that Surehook reads in a migrated database to the real time
// plus an offset. It does nothing for SQLite's empty dsn.
func SetDatabaseClock(t *testing.T, dsn string, offset time.Duration) {
	t.Helper()
	if dsn == "" {
		return
	}
	conn, err := pgx.Connect(t.Context(), dsn)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close(t.Context()) }()
	if _, err := conn.Exec(t.Context(), fmt.Sprintf(`CREATE OR REPLACE FUNCTION surehook.clock() RETURNS bigint LANGUAGE sql VOLATILE
		AS $$ SELECT (extract(epoch FROM clock_timestamp()) * 1000)::bigint + (%d) $$`, offset.Milliseconds())); err != nil {
		t.Fatal(err)
	}
}
