package pgserver

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/surehook/surehook/internal/testkit"
)

// createCluster fills the server's data directory. Inside a checkout it copies a
// cached cluster, which takes a tenth of the time of initdb.
func (s *Server) createCluster(ctx context.Context) error {
	root, err := testkit.ModuleRoot()
	if err != nil {
		return s.initdb(ctx)
	}
	major, err := version(s.bin)
	if err != nil {
		return err
	}
	// initdb may be a wrapper that is the same for all versions, and sudo may keep HOME.
	name := fmt.Sprintf("postgres%d-user%d", major, os.Geteuid())
	// A new build of PostgreSQL or new arguments for initdb need a new cluster.
	from := []string{s.program("initdb"), filepath.Join(root, "internal/testkit/pgserver/cluster.go")}
	created := false
	cached, err := testkit.CachedDir(ctx, name, from, func(dir string) error {
		// The server's user may not be able to reach the cache, so initdb does not write there.
		if err := s.initdb(ctx); err != nil {
			return err
		}
		created = true
		return os.CopyFS(filepath.Join(dir, "data"), os.DirFS(s.data()))
	})
	if err != nil {
		return err
	}
	if created {
		return nil
	}
	return s.copyCluster(filepath.Join(cached, "data"))
}

func (s *Server) initdb(ctx context.Context) error {
	return s.run(ctx, "initdb", "--no-sync", "--encoding=UTF8", "--locale=C", "--auth=trust",
		"--username="+superuser, "--pgdata="+s.data())
}

func (s *Server) copyCluster(from string) error {
	// PostgreSQL refuses a data directory that other users can read.
	if err := os.Mkdir(s.data(), 0o700); err != nil {
		return err
	}
	if err := os.CopyFS(s.data(), os.DirFS(from)); err != nil {
		return err
	}
	return filepath.WalkDir(s.data(), func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return s.own(path)
	})
}
