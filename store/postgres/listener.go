package postgres

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/storage/pgdsn"
)

const (
	listenRetry = time.Second
	listenCheck = 30 * time.Second // between echoes, and between tries to listen after one has failed
	listenReply = 5 * time.Second  // for the response to a statement
	deafPoll    = 2 * time.Second  // between polls while notifications do not arrive

	// sharingRounds is how often sharesSession looks for evidence. One round finds it on a quiet pooler.
	sharingRounds = 10
)

// errDeaf describes a connection that works, but cannot receive notifications.
var errDeaf = errors.New("notifications do not arrive")

// listener receives the notifications of other nodes and of applications' transactions. It polls
// unless an echo has recently shown that they arrive. Only its own goroutine uses it.
type listener struct {
	s      *Store
	polled time.Time
	warned bool // of errDeaf, since the last echo
}

func (s *Store) listenLoop() {
	l := &listener{s: s}
	for s.ctx.Err() == nil {
		ctx, stop := context.WithCancel(s.ctx)
		s.stopListener.Store(&stop)
		if err := l.listen(ctx); ctx.Err() == nil {
			l.pollAfter(ctx, err)
		}
		stop()
	}
}

// pollAfter stands in for notifications until it is time to listen again.
func (l *listener) pollAfter(ctx context.Context, err error) {
	s := l.s
	l.setHears(false)
	if !errors.Is(err, errDeaf) {
		s.log.Warn("cannot listen for database notifications; polling instead", "error", wrap(err))
		if sleep(ctx, listenRetry) && time.Since(l.polled) >= deafPoll {
			l.poll()
		}
		return
	}
	if !l.warned {
		l.warned = true
		s.log.Warn("database notifications are not arriving, probably because of a pooler in transaction mode; polling every "+deafPoll.String()+
			" instead; set --database-listen to a direct address", "setting", "database-listen")
	}
	for began := time.Now(); time.Since(began) < s.opt.listenCheck && ctx.Err() == nil; sleep(ctx, deafPoll) {
		l.poll()
	}
}

// poll has the engine look for everything that a notification could have announced.
func (l *listener) poll() {
	l.polled = time.Now()
	l.s.watch.tell(storage.Change{Config: true, Outbox: true, Rows: true, Erased: true})
}

func (l *listener) setHears(hears bool) {
	if l.s.flusher.hears.Swap(hears) && !hears {
		l.s.renewSoon() // so that other nodes stop waiting for this one to confirm flush requests
	}
}

func (s *Store) connectListener(ctx context.Context) (*pgx.Conn, error) {
	if s.opt.ListenDSN == "" {
		return s.hosts.connect(ctx, s.base, s.sockets.Load())
	}
	direct, err := pgdsn.Parse(s.opt.ListenDSN)
	if err != nil {
		return nil, unavailable("the database-listen address is invalid", err)
	}
	if direct.ConnConfig.ConnectTimeout == 0 {
		direct.ConnConfig.ConnectTimeout = connectTimeout
	}
	return s.listenHosts.connect(ctx, direct.ConnConfig, s.sockets.Load())
}

// listen receives notifications until the connection or an echo fails.
func (l *listener) listen(ctx context.Context) error {
	s := l.s
	conn, err := s.connectListener(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }() // it only listens
	if err := prepareSession(ctx, conn); err != nil {
		return err
	}
	shared, err := s.sharesSession(ctx, conn)
	if err != nil {
		return err
	}
	if shared {
		return errDeaf
	}
	echoChannel := "surehook.echo." + rand.Text()
	for first := true; ; first = false {
		// Repeating LISTEN changes nothing, and shows that the server still responds.
		if _, err := queryValue(ctx, conn, `LISTEN `+pgx.Identifier{echoChannel}.Sanitize()+`; LISTEN `+s.schema); err != nil {
			return err
		}
		if first {
			l.poll() // notifications were lost without a connection
		}
		if err := l.echo(ctx, conn, echoChannel); err != nil {
			return err
		}
		if _, err := l.receive(ctx, conn, s.opt.listenCheck, ""); err != nil {
			return err
		}
	}
}

// echo sends a notification through the pool, and waits for it. It sends nothing on conn
// meanwhile, because a pooler does forward a notification that arrives during a statement.
func (l *listener) echo(ctx context.Context, conn *pgx.Conn, channel string) error {
	sending, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	if err := l.s.do(sending, `SELECT pg_notify($1, '')`, channel); err != nil {
		return err
	}
	arrived, err := l.receive(ctx, conn, deafPoll, channel)
	if err != nil {
		return err
	}
	if arrived {
		l.warned = false
		l.setHears(true)
		return nil
	}
	l.setHears(false)
	l.poll()
	if _, err := queryValue(ctx, conn, `UNLISTEN *`); err != nil {
		return err
	}
	return errDeaf
}

// receive handles notifications for a time, or until one arrives on the channel until.
func (l *listener) receive(ctx context.Context, conn *pgx.Conn, limit time.Duration, until string) (arrived bool, err error) {
	wait, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		n, err := conn.WaitForNotification(wait)
		switch {
		case err == nil && n.Channel == until:
			return true, nil
		case err == nil:
			l.s.heard(n)
		case wait.Err() != nil && !conn.IsClosed():
			return false, ctx.Err()
		default:
			return false, err
		}
	}
}

// sharesSession reports whether a pooler gives conn's server session to other clients between
// transactions. A LISTEN would stay on such a session, and no later statement is sure to reach it.
func (s *Store) sharesSession(ctx context.Context, conn *pgx.Conn) (bool, error) {
	const backend = `SELECT pg_backend_pid()`
	if socketOf(conn.PgConn()).backend != "" {
		return false, nil // there is no pooler
	}
	own, err := queryValue(ctx, conn, backend)
	if err != nil {
		return false, err
	}
	other, err := s.connectListener(ctx)
	if err != nil {
		return false, err
	}
	defer func() { _ = other.Close(context.WithoutCancel(ctx)) }() // it has written nothing
	for range sharingRounds {
		held, err := queryValue(ctx, other, `BEGIN; `+backend)
		if err != nil {
			return false, err
		}
		shared := held == own
		if !shared { // otherwise conn might wait for the pooler's only session
			again, err := queryValue(ctx, conn, backend)
			if err != nil {
				return false, err
			}
			shared = again != own
		}
		if _, err := queryValue(ctx, other, `ROLLBACK`); err != nil || shared {
			return shared, err
		}
	}
	return false, nil
}

// queryValue returns the first value of the last statement's result, or "". It has a time
// limit, because the system would wait a quarter of an hour for a server that is cut off.
func queryValue(ctx context.Context, conn *pgx.Conn, sql string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, listenReply)
	defer cancel()
	results, err := conn.PgConn().Exec(ctx, sql).ReadAll()
	if err != nil {
		return "", err
	}
	return firstValue(results, len(results)-1), nil
}
