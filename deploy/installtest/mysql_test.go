//go:build linux

package installtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/mysqlserver"
)

// make test-all runs the same tests on MariaDB.
func TestOutboxTestsPassOnMySQL(t *testing.T) {
	installTier(t)
	bin := filepath.Join(testkit.Root(t), "bin/tools/conda/mysql-server/bin")
	t.Log(onHost(t, filepath.Join(bin, "mysqld"), "--version"))
	cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-count=1", "-timeout=15m", "-skip=/^(postgres|sqlite)$", "../../e2e/outbox")
	cmd.Env = append(os.Environ(), testkit.TierEnv+"=all", mysqlserver.BinEnv+"="+bin)
	_, err := output(cmd)
	must(t, err)
}
