package pgserver

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// idleConns are the shared server's administrative connections between two uses. A new
// backend costs about as much as the statement that creates or drops a database.
var idleConns = make(chan *pgx.Conn, 4)

// execReusing runs a statement on the shared server, over an idle connection if there is one.
func (s *Server) execReusing(sql string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	conn, err := s.idleOrNewConn(ctx)
	if err != nil {
		return err
	}
	if _, err := conn.Exec(ctx, sql); err != nil {
		hangUp(ctx, conn)
		return fmt.Errorf("pgserver: %s: %w", sql, err)
	}
	select {
	case idleConns <- conn:
	default:
		hangUp(ctx, conn)
	}
	return nil
}

func (s *Server) idleOrNewConn(ctx context.Context) (*pgx.Conn, error) {
	select {
	case conn := <-idleConns:
		if conn.Ping(ctx) == nil {
			return conn, nil
		}
		hangUp(ctx, conn) // a test terminated the backend
	default:
	}
	return s.admin(ctx)
}
