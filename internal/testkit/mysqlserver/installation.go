package mysqlserver

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/surehook/surehook/internal/testkit"
)

// BinEnv names a directory with MySQL's mysqld, which then runs instead of MariaDB.
const BinEnv = "SUREHOOK_TEST_MYSQL_BIN"

// installation is the server program of MariaDB or MySQL.
type installation struct {
	server  string
	mariaDB bool
}

func find() (installation, error) {
	if dir := os.Getenv(BinEnv); dir != "" {
		server, err := exec.LookPath(filepath.Join(dir, "mysqld"))
		if err != nil {
			return installation{}, fmt.Errorf("%s: %w", BinEnv, err)
		}
		return installation{server: server}, nil
	}
	for _, name := range []string{"mariadbd", "/usr/sbin/mariadbd"} {
		if server, err := exec.LookPath(name); err == nil {
			return installation{server: server, mariaDB: true}, nil
		}
	}
	return installation{}, errors.New("MariaDB is not installed: run scripts/install-test-deps.sh test-all")
}

// arguments returns the arguments that both initializing and running need. A small redo log
// makes the data directory quick to copy.
func (i installation) arguments(data string) []string {
	arguments := []string{"--no-defaults", "--datadir=" + data, "--innodb-redo-log-capacity=16M"}
	if i.mariaDB {
		arguments = []string{"--no-defaults", "--datadir=" + data, "--innodb-log-file-size=16M"}
	}
	if os.Geteuid() == 0 {
		arguments = append(arguments, "--user=root")
	}
	return arguments
}

// template returns a cached, initialized data directory.
func (i installation) template(ctx context.Context) (string, error) {
	root, err := testkit.ModuleRoot()
	if err != nil {
		return "", err
	}
	name := fmt.Sprintf("%s-user%d", filepath.Base(i.server), os.Geteuid())
	from := []string{i.server, filepath.Join(root, "internal/testkit/mysqlserver/installation.go")}
	cached, err := testkit.CachedDir(ctx, name, from, func(dir string) error {
		return i.initialize(ctx, filepath.Join(dir, "data"))
	})
	return filepath.Join(cached, "data"), err
}

func (i installation) initialize(ctx context.Context, data string) error {
	program, option := i.server, "--initialize-insecure"
	if i.mariaDB {
		program, option = "mariadb-install-db", "--skip-test-db"
	}
	out, err := exec.CommandContext(ctx, program, append(i.arguments(data), option)...).CombinedOutput() //nolint:gosec // the installed server
	if err != nil {
		return fmt.Errorf("initializing the data directory: %w\n%s", err, out)
	}
	return nil
}
