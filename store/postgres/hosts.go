package postgres

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/surehook/surehook/internal/core/storage/pgdsn"
)

// hostHeadStart is how long connect waits for one host before it also tries the next.
const hostHeadStart = 2 * time.Second

// server is a host from the database address, and the network address that it resolved to.
type server struct {
	host    string
	port    uint16
	address string
}

// hostList remembers which server of a database address last accepted writes.
type hostList struct {
	mu      sync.Mutex
	primary server
}

// configure returns a copy of base that tries the last known primary first, and
// whose connections belong to group.
func (h *hostList) configure(base *pgx.ConnConfig, group *socketGroup) *pgx.ConnConfig {
	h.mu.Lock()
	primary := h.primary
	h.mu.Unlock()
	cfg := base.Copy()
	setHosts(cfg, slices.Concat(moveToFront(hostsOf(cfg), func(host []*pgconn.FallbackConfig) bool {
		return host[0].Host == primary.host && host[0].Port == primary.port
	})...))
	var names sync.Map // from IP address to host name
	lookup := cfg.LookupFunc
	cfg.LookupFunc = func(ctx context.Context, host string) ([]string, error) {
		ips, err := lookup(ctx, host)
		for _, ip := range ips {
			names.LoadOrStore(ip, host)
		}
		return moveToFront(ips, func(ip string) bool { return ip == ipOf(primary.address) }), err
	}
	cfg.DialFunc = group.dialer(cfg.DialFunc)
	// A server that refuses writes may never accept them again, while its address already
	// leads to the new primary. A pooler also drops its session when its client leaves mid-transaction.
	keep := cfg.OnPgError
	cfg.OnPgError = func(conn *pgconn.PgConn, err *pgconn.PgError) bool {
		return err.Code != readOnlyState && keep(conn, err)
	}
	cfg.AfterConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		sock := socketOf(conn)
		group.identify(ctx, conn)
		if sock.writable {
			name, _ := names.Load(ipOf(sock.address))
			h.remember(base, name, sock.address)
		}
		return nil
	}
	return cfg
}

// remember records the entry of cfg that led to address. A Unix socket has no name.
func (h *hostList) remember(cfg *pgx.ConnConfig, name any, address string) {
	for _, host := range hostsOf(cfg) {
		found := server{host: host[0].Host, port: host[0].Port, address: address}
		target := found.host
		if name == found.host {
			target = ipOf(address)
		}
		if _, dialed := pgconn.NetworkAddress(target, found.port); dialed == address {
			h.mu.Lock()
			h.primary = found
			h.mu.Unlock()
			return
		}
	}
}

// connectAttempt is the result of connecting to one host.
type connectAttempt struct {
	conn *pgx.Conn
	err  error
}

// connect opens a connection without waiting out the timeout of each silent host.
// It prefers a server that accepts writes.
func (h *hostList) connect(ctx context.Context, base *pgx.ConnConfig, group *socketGroup) (*pgx.Conn, error) {
	cfg := h.configure(base, group)
	hosts := hostsOf(cfg)
	racing, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan connectAttempt)
	var best *pgx.Conn
	var errs []error
	for running := 0; len(hosts) > 0 || running > 0; {
		var next <-chan time.Time
		if len(hosts) > 0 {
			single := cfg.Copy()
			setHosts(single, hosts[0])
			hosts = hosts[1:]
			running++
			go func() {
				conn, err := connectHost(racing, single)
				results <- connectAttempt{conn, err}
			}()
			next = time.After(hostHeadStart)
		}
		select {
		case <-next:
		case result := <-results:
			running--
			errs = append(errs, result.err)
			best = keepBetter(ctx, best, result.conn)
		}
		if acceptsWrites(best) {
			hosts = nil
			cancel()
		}
	}
	if best == nil {
		return nil, errors.Join(errs...)
	}
	return best, nil
}

// openConnection opens a connection outside the pool, with the current password.
func openConnection(ctx context.Context, cfg *pgx.ConnConfig) (*pgx.Conn, error) {
	cfg = cfg.Copy()
	pgdsn.RefreshPassword(cfg)
	return pgx.ConnectConfig(ctx, cfg)
}

// connectHost prefers a server that accepts writes among the addresses of one host name.
func connectHost(ctx context.Context, cfg *pgx.ConnConfig) (*pgx.Conn, error) {
	first, err := openConnection(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if acceptsWrites(first) {
		return first, nil
	}
	cfg = cfg.Copy()
	cfg.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	writable, _ := openConnection(ctx, cfg) // nil if there is none
	return keepBetter(ctx, first, writable), nil
}

// keepBetter returns one of two connections, either of which may be nil, and closes the other.
func keepBetter(ctx context.Context, first, second *pgx.Conn) *pgx.Conn {
	if first == nil {
		return second
	}
	if second == nil {
		return first
	}
	if !acceptsWrites(first) && acceptsWrites(second) {
		_ = first.Close(ctx) // it was never used
		return second
	}
	_ = second.Close(ctx) // it was never used
	return first
}

func acceptsWrites(conn *pgx.Conn) bool { return conn != nil && socketOf(conn.PgConn()).writable }

// hostsOf lists the hosts of cfg. With sslmode=prefer or allow, each has two entries.
func hostsOf(cfg *pgx.ConnConfig) [][]*pgconn.FallbackConfig {
	hosts := [][]*pgconn.FallbackConfig{{{Host: cfg.Host, Port: cfg.Port, TLSConfig: cfg.TLSConfig}}}
	for _, entry := range cfg.Fallbacks {
		last := &hosts[len(hosts)-1]
		if (*last)[0].Host == entry.Host && (*last)[0].Port == entry.Port {
			*last = append(*last, entry)
		} else {
			hosts = append(hosts, []*pgconn.FallbackConfig{entry})
		}
	}
	return hosts
}

func setHosts(cfg *pgx.ConnConfig, entries []*pgconn.FallbackConfig) {
	cfg.Host = entries[0].Host
	cfg.Port = entries[0].Port
	cfg.TLSConfig = entries[0].TLSConfig
	cfg.Fallbacks = entries[1:]
}

// moveToFront returns items with the first match moved to the front.
func moveToFront[T any](items []T, match func(T) bool) []T {
	i := slices.IndexFunc(items, match)
	if i <= 0 {
		return items
	}
	return slices.Concat(items[i:i+1], items[:i], items[i+1:])
}

// ipOf returns "" for the path of a Unix socket.
func ipOf(address string) string {
	ip, _, _ := net.SplitHostPort(address)
	return ip
}
