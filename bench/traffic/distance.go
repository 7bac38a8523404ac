package traffic

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/url"
	"time"
)

// distantDatabase starts a proxy that delays everything sent to a database, and returns
// the address through it. The proxy runs until ctx ends.
func distantDatabase(ctx context.Context, dsn string, delay time.Duration) (string, error) {
	address, err := url.Parse(dsn)
	if err != nil {
		return "", fmt.Errorf("reading the database's address: %w", err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("starting the database proxy: %w", err)
	}
	context.AfterFunc(ctx, func() { _ = l.Close() })
	database := address.Host
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			go forward(client, database, delay)
		}
	}()
	address.Host = l.Addr().String()
	return address.String(), nil
}

// forward connects a client to the database until either side closes.
func forward(client net.Conn, database string, delay time.Duration) {
	defer func() { _ = client.Close() }()
	server, err := net.Dial("tcp", database)
	if err != nil {
		return
	}
	go func() {
		defer func() { _ = server.Close() }()
		_, _ = io.Copy(delayedWriter{server, delay}, client)
	}()
	_, _ = io.Copy(client, server)
}

type delayedWriter struct {
	to    io.Writer
	delay time.Duration
}

func (w delayedWriter) Write(p []byte) (int, error) {
	time.Sleep(w.delay)
	return w.to.Write(p)
}
