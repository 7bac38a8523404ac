package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// A failover or a network fault can leave connections open but silent, and every call
// on them would wait for its timeout. A heartbeat on a connection of its own detects
// that. It needs no lock and no place in the pool, and is less work for the server than
// a new connection. So if a connection opened after a ping works while the ping still
// has no response, the old connections are dead, and the database is not merely busy.
const (
	heartbeatEvery = 2 * time.Second
	heartbeatLate  = 2 * time.Second // after which a new connection is tried
	heartbeatRetry = time.Second     // between tries of a new connection
	heartbeatGrace = time.Second     // for the ping, after a new connection has worked
)

// heartbeat is a connection to the primary, outside the store's socket group.
type heartbeat struct {
	conn    *pgx.Conn
	sockets *socketGroup
	address string
	query   string // see pingQuery
}

// connConfig returns the configuration for one task's connections. It stops
// working when the store replaces its connections.
func (s *Store) connConfig() *pgx.ConnConfig { return s.hosts.configure(s.base, s.sockets.Load()) }

// openHeartbeat returns nil if no server accepts writes. The store's other work logs why.
func (s *Store) openHeartbeat(ctx context.Context) *heartbeat {
	sockets := newSocketGroup()
	conn, err := s.hosts.connect(ctx, namedSession(s.base, "surehook heartbeat"), sockets)
	if err != nil {
		sockets.close()
		return nil
	}
	h := &heartbeat{conn: conn, sockets: sockets, address: socketOf(conn.PgConn()).address, query: pingQuery(s.opt.Schema)}
	if !acceptsWrites(conn) {
		h.close()
		return nil
	}
	return h
}

// ping also fails if the server has become read-only, which breaks no connection.
func (h *heartbeat) ping(ctx context.Context) error {
	results, err := h.conn.PgConn().Exec(ctx, h.query).ReadAll()
	if err != nil {
		return err
	}
	if firstValue(results, 0) != "off" {
		return errReadOnly
	}
	return nil
}

func (h *heartbeat) close() {
	ctx, cancel := context.WithTimeout(context.Background(), heartbeatGrace)
	defer cancel()
	_ = h.conn.Close(ctx) // it has no transaction
	h.sockets.close()
}

// heartbeatLoop runs until the store closes. h is nil if the first connection failed.
func (s *Store) heartbeatLoop(h *heartbeat) {
	for s.ctx.Err() == nil {
		if h == nil {
			h = s.awaitHeartbeat()
			continue
		}
		next, silent := s.monitor(h)
		h.close()
		if next == nil {
			next = s.awaitHeartbeat()
		}
		if next == nil {
			return
		}
		// A former primary may have closed only some of its connections.
		if silent || next.address != h.address {
			s.replaceConnections(next.conn, h.sockets.backends())
		} else {
			s.reconnect() // the same address may lead to another server now
		}
		h = next
	}
	if h != nil {
		h.close()
	}
}

// awaitHeartbeat returns nil only when the store closes.
func (s *Store) awaitHeartbeat() *heartbeat {
	for s.pause(heartbeatRetry) {
		if h := s.openHeartbeat(s.ctx); h != nil {
			return h
		}
	}
	return nil
}

// monitor pings until h breaks or becomes read-only, the store closes, or h is silent although the
// returned connection works.
func (s *Store) monitor(h *heartbeat) (next *heartbeat, silent bool) {
	for s.pause(heartbeatEvery) {
		waiting, stopWaiting := context.WithCancel(s.ctx)
		result := make(chan error, 1)
		go func() {
			result <- h.ping(waiting)
			stopWaiting()
		}()
		next = s.overtake(waiting)
		stopWaiting()
		err := <-result
		if next != nil {
			return next, true
		}
		if err != nil {
			return nil, false
		}
		s.sockets.Load().forgetClosed()
	}
	return nil, false
}

// overtake returns a new connection that works before waiting ends, or else nil.
func (s *Store) overtake(waiting context.Context) *heartbeat {
	for delay := heartbeatLate; sleep(waiting, delay); delay = heartbeatRetry {
		next := s.openHeartbeat(waiting)
		if next == nil {
			continue
		}
		if sleep(waiting, heartbeatGrace) {
			return next
		}
		next.close()
	}
	return nil
}

// reconnect replaces the connections that may lead to a former primary. Running calls finish first.
func (s *Store) reconnect() {
	s.pool.Reset()
	if stop := s.stopListener.Load(); stop != nil {
		(*stop)()
	}
}

// replaceConnections closes all of the store's connections, which fails the calls that
// use them. It then ends their server sessions through conn, and also those in extra:
// the server may not know that they are closed, and they would keep their locks.
func (s *Store) replaceConnections(conn *pgx.Conn, extra []string) {
	s.log.Warn("the database connections stopped responding, but a new one works; reconnecting", "server", socketOf(conn.PgConn()).address)
	old := s.sockets.Swap(newSocketGroup())
	old.close()
	s.pool.Reset()
	ctx, cancel := context.WithTimeout(s.ctx, readLimit)
	defer cancel()
	_, err := conn.Exec(ctx, `SELECT pg_terminate_backend(pid) FROM pg_catalog.pg_stat_activity WHERE `+backendID+` = ANY($1::text[])`,
		append(old.backends(), extra...))
	if err != nil {
		s.log.Warn("cannot end the sessions of the closed connections; they keep their locks until they time out", "error", wrap(err))
	}
}
