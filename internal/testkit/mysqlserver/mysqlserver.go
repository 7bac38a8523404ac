// Package mysqlserver runs MariaDB or MySQL on loopback, for tests and benchmarks. A server
// and its data directory are removed when the process that started them ends.
package mysqlserver

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/surehook/surehook/internal/testkit"
)

// The login of the administrator, who has every privilege.
const (
	User     = "admin"
	Password = "mysql-s3cret"
)

const startTimeout = 3 * time.Minute

const createAdministrator = "CREATE USER IF NOT EXISTS '" + User + "'@'%' IDENTIFIED BY '" + Password + "';\n" +
	"GRANT ALL ON *.* TO '" + User + "'@'%' WITH GRANT OPTION;\n"

// Config says how a server runs. With the zero value, commits are durable.
type Config struct {
	// Options are further arguments for the server, such as "--binlog-format=STATEMENT".
	Options []string
	// Dir is the parent of the server's directory. Empty means the temporary directory.
	Dir string
}

// Server is a MariaDB or MySQL server. Only one goroutine may call Kill, Restart and Close.
type Server struct {
	Addr string // the same after a restart

	installation installation
	options      []string
	dir          string
	guard        *guard
	cmd          *exec.Cmd // nil while stopped
	exited       chan struct{}
	log          testkit.Buffer
}

// Start returns a server that accepts connections. The caller must close it.
func Start(ctx context.Context, config Config) (*Server, error) {
	found, err := find()
	if err != nil {
		return nil, err
	}
	s := &Server{installation: found, options: config.Options}
	if s.Addr, err = testkit.ReserveAddr(ctx); err != nil {
		return nil, err
	}
	if s.dir, err = os.MkdirTemp(config.Dir, "surehook-mysql-"); err != nil {
		return nil, err
	}
	if s.dir, err = filepath.Abs(s.dir); err != nil {
		return nil, err
	}
	if s.guard, err = startGuard(s.dir); err != nil {
		return nil, errors.Join(err, os.RemoveAll(s.dir))
	}
	for _, step := range []func(context.Context) error{s.createFiles, s.start} {
		if err := step(ctx); err != nil {
			return nil, errors.Join(fmt.Errorf("starting %s: %w", found.server, err), s.Close())
		}
	}
	return s, nil
}

func (s *Server) createFiles(ctx context.Context) error {
	template, err := s.installation.template(ctx)
	if err != nil {
		return err
	}
	return errors.Join(
		os.CopyFS(filepath.Join(s.dir, "data"), os.DirFS(template)),
		os.WriteFile(filepath.Join(s.dir, "init.sql"), []byte(createAdministrator), 0o600),
	)
}

func (s *Server) arguments() []string {
	host, port, _ := strings.Cut(s.Addr, ":")
	return slices.Concat(s.installation.arguments(filepath.Join(s.dir, "data")), []string{
		"--bind-address=" + host,
		"--port=" + port,
		"--socket=socket", // relative to the data directory, because a socket's path must be short
		"--tmpdir=" + s.dir,
		"--init-file=" + filepath.Join(s.dir, "init.sql"),
		"--skip-name-resolve",
		"--loose-mysqlx=OFF", // MySQL would listen on a second, fixed port
	}, s.options)
}

func (s *Server) start(ctx context.Context) error {
	cmd := exec.CommandContext(context.WithoutCancel(ctx), s.installation.server, s.arguments()...) //nolint:gosec // the test chooses the options
	cmd.Stdout = &s.log
	cmd.Stderr = &s.log
	if err := cmd.Start(); err != nil {
		return err
	}
	s.guard.watch(cmd.Process)
	exited := make(chan struct{})
	s.cmd = cmd
	s.exited = exited
	go func() {
		_ = cmd.Wait() // the log explains an early exit
		s.guard.forget()
		close(exited)
	}()
	return s.waitUntilReady(ctx)
}

func (s *Server) waitUntilReady(ctx context.Context) error {
	db, err := s.Open("")
	if err != nil {
		return err
	}
	defer func() { _ = db.Close() }()
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for db.PingContext(ctx) != nil {
		select {
		case <-s.exited:
			return fmt.Errorf("the server exited:\n%s", s.Log())
		case <-ctx.Done():
			return fmt.Errorf("%w:\n%s", ctx.Err(), s.Log())
		case <-time.After(20 * time.Millisecond):
		}
	}
	return nil
}

// IsMariaDB reports whether the server is MariaDB rather than MySQL.
func (s *Server) IsMariaDB() bool { return s.installation.mariaDB }

// Log returns the server's output since its first start.
func (s *Server) Log() string { return s.log.String() }

// URL returns the administrator's URL of a database, in the form that Surehook accepts.
func (s *Server) URL(database string) string {
	u := url.URL{Scheme: "mysql", User: url.UserPassword(User, Password), Host: s.Addr, Path: "/" + database}
	return u.String()
}

// Open is Connect for this server.
func (s *Server) Open(database string) (*sql.DB, error) { return Connect(s.Addr, database) }

// Connect returns the administrator's connections to a database, or to none if the name is
// empty. They accept several statements in one call.
func Connect(addr, database string) (*sql.DB, error) {
	config := mysql.NewConfig()
	config.Net = "tcp"
	config.Addr = addr
	config.User = User
	config.Passwd = Password
	config.DBName = database
	config.MultiStatements = true
	config.Logger = &mysql.NopLogger{} // it reports every connection to a killed server
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(connector), nil
}

// Exec runs statements as the administrator, on a new connection.
func (s *Server) Exec(ctx context.Context, statements string) error {
	db, err := s.Open("")
	if err != nil {
		return err
	}
	_, err = db.ExecContext(ctx, statements)
	return errors.Join(err, db.Close())
}

// Kill ends the server as a crash would. It does nothing if the server is stopped.
func (s *Server) Kill() error {
	if s.cmd == nil {
		return nil
	}
	if err := s.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	<-s.exited
	s.cmd = nil
	return nil
}

// Restart kills the server if it runs, and starts it with the same data and address.
func (s *Server) Restart(ctx context.Context) error {
	if err := s.Kill(); err != nil {
		return err
	}
	return s.start(ctx)
}

// Close kills the server and removes its data.
func (s *Server) Close() error {
	return errors.Join(s.Kill(), s.guard.cleanUp())
}
