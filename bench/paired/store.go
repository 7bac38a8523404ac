package paired

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"os"

	"github.com/jackc/pgx/v5"
)

// storeUsage is what a store has done since it was created. A figure that the store does not have is NaN.
type storeUsage struct {
	commits float64 // transactions that wrote
	stored  float64 // bytes
	wal     float64 // bytes
}

// readPostgres counts transaction IDs as commits, because pg_stat_database lags by seconds and includes reads.
// The size leaves out the unlogged tables, which only reserve disk space.
func readPostgres(ctx context.Context, conn *pgx.Conn) (u storeUsage, err error) {
	err = conn.QueryRow(ctx, `SELECT pg_snapshot_xmax(pg_current_snapshot())::text::float8,
		sum(pg_total_relation_size(oid))::float8, (pg_current_wal_insert_lsn() - '0/0')::float8
		FROM pg_class WHERE relnamespace = 'surehook'::regnamespace AND relkind = 'r' AND relpersistence = 'p'`).Scan(&u.commits, &u.stored, &u.wal)
	if err != nil {
		return u, fmt.Errorf("read the database's statistics: %w", err)
	}
	return u, nil
}

// walIndexHeader is the start of SQLite's -shm file, in the machine's byte order.
type walIndexHeader struct {
	_        [8]byte
	Commits  uint32
	_        [2]byte
	PageSize uint16
	_        [4]byte
	Pages    uint32 // of the database, once the log has been copied into it
}

// readSQLite needs no connection, which would take locks. Its figures are NaN
// for a server without a store, such as the limit.
func readSQLite(path string) storeUsage {
	u := storeUsage{commits: math.NaN(), stored: math.NaN(), wal: math.NaN()}
	file, err := os.Open(path + "-shm")
	if err != nil {
		return u
	}
	defer file.Close()
	var header walIndexHeader
	if binary.Read(file, binary.NativeEndian, &header) == nil {
		u.commits = float64(header.Commits)
		u.stored = float64(header.Pages) * float64(header.PageSize)
	}
	return u
}
