package costtest

import (
	"encoding/binary"
	"io"
	"net"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/ncruces/go-sqlite3"
)

// sqliteStatements counts for the connections that are opened while it is set.
var sqliteStatements atomic.Pointer[atomic.Uint64]

func init() {
	sqlite3.AutoExtension(func(c *sqlite3.Conn) error {
		count := sqliteStatements.Load()
		if count == nil {
			return nil
		}
		return c.Trace(sqlite3.TRACE_STMT, func(sqlite3.TraceEvent, any, any) error {
			count.Add(1)
			return nil
		})
	})
}

func countSQLiteStatements(t *testing.T) *atomic.Uint64 {
	count := new(atomic.Uint64)
	sqliteStatements.Store(count)
	t.Cleanup(func() { sqliteStatements.Store(nil) })
	return count
}

// countPostgresStatements starts a proxy for the database, and returns its DSN.
func countPostgresStatements(t *testing.T, dsn string) (string, *atomic.Uint64) {
	u, err := url.Parse(dsn)
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	count := new(atomic.Uint64)
	database := u.Host
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			go proxy(client, database, count)
		}
	}()
	query := u.Query()
	query.Set("sslmode", "disable")
	u.RawQuery = query.Encode()
	u.Host = l.Addr().String()
	return u.String(), count
}

// proxy forwards one connection and counts its Query and Execute messages. It
// closes the connection after an error, which the store then reports.
func proxy(client net.Conn, address string, count *atomic.Uint64) {
	defer func() { _ = client.Close() }()
	database, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer func() { _ = database.Close() }()
	go func() {
		_, _ = io.Copy(client, database)
		_ = client.Close()
	}()
	forwarded := io.TeeReader(client, database)
	for skipMessage(forwarded) == nil { // the first message has no type
		var messageType [1]byte
		if _, err := io.ReadFull(forwarded, messageType[:]); err != nil {
			return
		}
		if messageType[0] == 'Q' || messageType[0] == 'E' {
			count.Add(1)
		}
	}
}

// skipMessage reads a message's length, which includes itself, and its content.
func skipMessage(r io.Reader) error {
	var length uint32
	if err := binary.Read(r, binary.BigEndian, &length); err != nil {
		return err
	}
	_, err := io.CopyN(io.Discard, r, int64(length)-4)
	return err
}
