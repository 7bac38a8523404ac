package app

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/system/durable"
	"github.com/surehook/surehook/store/postgres"
)

const (
	// lastStoreFile names the store on which a server last ran with the data directory.
	lastStoreFile = "last-store"
	// nodeFile is written by the PostgreSQL store, also by releases that write no lastStoreFile.
	nodeFile = "node.id"

	sqliteName   = "SQLite"
	postgresName = "PostgreSQL"
)

// formerStore is what a data directory shows of the store that it was used with. A server must not
// follow it with an empty one, which would accept events and have no endpoints to deliver them to.
type formerStore struct {
	name   string // from lastStoreFile
	named  bool   // that file exists
	sqlite bool   // the directory has a SQLite store, but another is configured
	node   bool   // it has nodeFile
}

func findFormerStore(cfg config.Config) formerStore {
	if cfg.Data == "" {
		return formerStore{}
	}
	name, err := os.ReadFile(filepath.Join(cfg.Data, lastStoreFile))
	return formerStore{name: strings.TrimSpace(string(name)), named: err == nil, node: hasContent(filepath.Join(cfg.Data, nodeFile)),
		sqlite: cfg.Database != "" && hasContent(filepath.Join(cfg.Data, StoreFile))}
}

func hasContent(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && info.Size() > 0
}

// checkNotCreated fails if opening the configured store would create it after another.
func checkNotCreated(ctx context.Context, cfg config.Config) error {
	former := findFormerStore(cfg)
	if !former.named && !former.sqlite && !former.node {
		return nil
	}
	err := requireStore(ctx, cfg)
	if surehook.CodeOf(err) == surehook.NotFound {
		return former.refusal(cfg)
	}
	return err
}

// checkFirstUse is for a store that exists, but on which no server has run. A failed
// migrate-store leaves such a store. nodeFile proves nothing here: a failed first start leaves it.
func (f formerStore) checkFirstUse(cfg config.Config) error {
	if f.named || f.sqlite {
		return f.refusal(cfg)
	}
	return nil
}

func (f formerStore) refusal(cfg config.Config) error {
	former := postgresName
	switch {
	case strings.HasPrefix(f.name, postgresName):
		former = fmt.Sprintf("%.300s", f.name)
	case f.sqlite || f.name == sqliteName:
		former = sqliteName
	case !f.node:
		former = "another store"
	}
	var advice string
	switch {
	case cfg.Database == "" && former == sqliteName:
		advice = "put " + StoreFile + " back, or load a backup with surehook restore"
	case cfg.Database == "":
		advice = "set SUREHOOK_DATABASE or --database"
	case former == sqliteName:
		advice = "copy the data with surehook migrate-store first, or remove SUREHOOK_DATABASE; if you have copied it, correct the database or schema"
	default:
		advice = "correct SUREHOOK_DATABASE or --database-schema, or restore the store there"
	}
	return surehook.Errorf(surehook.Conflict, "the data directory %s was used with %s, and the server does not change to an empty store in %s: %s; "+
		"to start with an empty store, choose another directory with --data", cfg.Data, former, describeStore(cfg), advice)
}

// describeStore never includes the database's user or password.
func describeStore(cfg config.Config) string {
	if cfg.Database == "" {
		return sqliteName
	}
	address, err := postgres.Address(cfg.Database, postgres.Options{Schema: cfg.DatabaseSchema})
	if err != nil {
		return postgresName
	}
	return postgresName + " (" + address + ")"
}

// replace records the configured store. A node on PostgreSQL may have a read-only directory, and a disk may be full.
func (f formerStore) replace(cfg config.Config, log *slog.Logger) {
	name := describeStore(cfg)
	if name == f.name {
		return
	}
	if err := durable.Replace(filepath.Join(cfg.Data, lastStoreFile), []byte(name+"\n")); err != nil {
		log.Debug("cannot record the store in the data directory", "error", err)
	}
}
