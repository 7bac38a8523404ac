package traffic

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/url"
	"sync/atomic"
	"time"
)

// chunksInTransit is how many reads of one connection can wait for their delay at once.
const chunksInTransit = 1024

// databaseProxy delays everything sent to a database, and counts round trips.
type databaseProxy struct {
	dsn      string // through the proxy
	database string // host and port
	delay    time.Duration
	// roundTrips counts the times that a client sent something after the
	// database had, so a pipeline of statements counts once.
	roundTrips atomic.Int64
}

// distantDatabase starts a proxy, which runs until ctx ends.
func distantDatabase(ctx context.Context, dsn string, delay time.Duration) (*databaseProxy, error) {
	address, err := url.Parse(dsn)
	if err != nil {
		return nil, fmt.Errorf("reading the database's address: %w", err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("starting the database proxy: %w", err)
	}
	context.AfterFunc(ctx, func() { _ = l.Close() })
	p := &databaseProxy{database: address.Host, delay: delay}
	address.Host = l.Addr().String()
	p.dsn = address.String()
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			go p.forward(client)
		}
	}()
	return p, nil
}

// chunk is the bytes of one read. Each has its own time, so that a large
// request is delayed once, and not once for each of its parts.
type chunk struct {
	data []byte
	due  time.Time
}

// forward connects a client to the database until either side closes.
func (p *databaseProxy) forward(client net.Conn) {
	defer func() { _ = client.Close() }()
	server, err := net.Dial("tcp", p.database)
	if err != nil {
		return
	}
	var waiting atomic.Bool // for the database's response
	transit := make(chan chunk, chunksInTransit)
	go func() {
		defer close(transit)
		_, _ = io.Copy(writerFunc(func(data []byte) (int, error) {
			if !waiting.Swap(true) {
				p.roundTrips.Add(1)
			}
			transit <- chunk{data: bytes.Clone(data), due: time.Now().Add(p.delay)}
			return len(data), nil
		}), client)
	}()
	go func() {
		defer func() { _ = server.Close() }()
		for c := range transit {
			time.Sleep(time.Until(c.due))
			_, _ = server.Write(c.data) // a broken connection also ends the copy below
		}
	}()
	_, _ = io.Copy(writerFunc(func(data []byte) (int, error) {
		waiting.Store(false)
		return client.Write(data)
	}), server)
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }
