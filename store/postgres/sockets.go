package postgres

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	fastsocket "github.com/surehook/surehook/internal/core/system/socket"
)

// socketGroup is a set of connections that can be closed together, even while in use.
type socketGroup struct {
	closed context.Context
	close  context.CancelFunc

	mu       sync.Mutex
	sessions []*socket // with a known backend
}

// socket is the network connection under a database connection.
type socket struct {
	net.Conn
	address  string // as dialed
	writable bool   // the server accepted writes when the connection was opened
	backend  string // see backendID
	closed   atomic.Bool
	detach   func() bool

	pooled       atomic.Bool  // so a read waits for a response, not for a notification
	idle         atomic.Bool  // nothing was written since it was returned to the pool
	begun, ended atomic.Int64 // calls of Read and Write
	stuckAt      int64        // begun, if a call was in progress at the last check; guarded by the group
}

// Read implements net.Conn.
func (s *socket) Read(p []byte) (int, error) {
	s.begun.Add(1)
	defer s.ended.Add(1)
	return s.Conn.Read(p)
}

// Write implements net.Conn.
func (s *socket) Write(p []byte) (int, error) {
	s.idle.Store(false)
	s.begun.Add(1)
	defer s.ended.Add(1)
	return s.Conn.Write(p)
}

// idleMarker marks the sockets that return to the pool. After a slow write, pgx can leave a
// background read in progress, for which no call waits. AfterRelease would start a goroutine each time.
type idleMarker struct{}

// TraceRelease implements pgxpool.ReleaseTracer.
func (idleMarker) TraceRelease(_ *pgxpool.Pool, data pgxpool.TraceReleaseData) {
	socketOf(data.Conn.PgConn()).idle.Store(true)
}

// TraceQueryStart implements pgx.QueryTracer, which every tracer must.
func (idleMarker) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return ctx
}

// TraceQueryEnd implements pgx.QueryTracer.
func (idleMarker) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

// backendID identifies a row of pg_stat_activity. A process ID alone can belong to
// another session by the time it is used, or on another server.
const backendID = `pid || ' ' || extract(epoch FROM backend_start)`

func newSocketGroup() *socketGroup {
	g := &socketGroup{}
	g.closed, g.close = context.WithCancel(context.Background())
	return g
}

// dialer adds the connections of dial to the group, and fails once the group is closed.
// That also ends the cancel request that pgx sends for a broken connection, which
// would otherwise hold a place in the pool for 15 s while the server is silent.
func (g *socketGroup) dialer(dial pgconn.DialFunc) pgconn.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if g.closed.Err() != nil {
			return nil, net.ErrClosed
		}
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(g.closed, cancel)()
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		detach := context.AfterFunc(g.closed, func() { _ = conn.Close() }) // its user gets the error
		return &socket{Conn: fastsocket.Wrap(conn), address: address, detach: detach}, nil
	}
}

// Close implements net.Conn.
func (s *socket) Close() error {
	s.detach()
	s.closed.Store(true)
	return s.Conn.Close()
}

// socketOf requires a connection that a group's dialer opened.
func socketOf(conn *pgconn.PgConn) *socket {
	raw := conn.Conn()
	if encrypted, ok := raw.(*tls.Conn); ok {
		raw = encrypted.NetConn()
	}
	return raw.(*socket)
}

// identify asks a new connection about its server and backend. A pooler's backends are
// shared, so they stay unknown: a pooler reports a process ID that is not the backend's.
func (g *socketGroup) identify(ctx context.Context, conn *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	// The role may be denied pg_stat_activity. A broken connection fails at its first use.
	results, _ := conn.Exec(ctx, fmt.Sprintf(`SHOW transaction_read_only;
		SELECT %s FROM pg_catalog.pg_stat_activity WHERE pid = pg_backend_pid() AND pid = %d`, backendID, conn.PID())).ReadAll()
	sock := socketOf(conn)
	sock.writable = firstValue(results, 0) == "off"
	sock.backend = firstValue(results, 1)
	if sock.backend == "" {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.sessions = append(g.sessions, sock)
}

// firstValue returns the first value of a statement's result, or "" if there is none.
func firstValue(results []*pgconn.Result, statement int) string {
	if statement >= len(results) || len(results[statement].Rows) == 0 {
		return ""
	}
	return string(results[statement].Rows[0][0])
}

// forgetClosed drops closed connections. Call it only while the server responds:
// otherwise the server may not have noticed that they were closed.
func (g *socketGroup) forgetClosed() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.sessions = slices.DeleteFunc(g.sessions, func(s *socket) bool { return s.closed.Load() })
}

// stuck returns the pool's connections whose read or write has been in progress since the previous call, by backend.
func (g *socketGroup) stuck() map[string]*socket {
	g.mu.Lock()
	defer g.mu.Unlock()
	stuck := map[string]*socket{}
	for _, s := range g.sessions {
		if !s.pooled.Load() || s.idle.Load() {
			continue
		}
		begun := s.begun.Load()
		if begun == s.ended.Load() {
			continue
		}
		if begun == s.stuckAt {
			stuck[s.backend] = s
		}
		s.stuckAt = begun
	}
	return stuck
}

// backends lists the server sessions that the group may still have.
func (g *socketGroup) backends() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	var ids []string
	for _, s := range g.sessions {
		ids = append(ids, s.backend)
	}
	return ids
}
