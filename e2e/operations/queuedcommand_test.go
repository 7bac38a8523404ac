package operations

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
)

func TestAQueuedCommandIsListedWhileItBlocksThePool(t *testing.T) {
	dsn := enginetest.Database(t)
	t.Parallel()
	node := nodetest.New(t, dsn)
	node.Args = append(node.Args, "--database-conns", "4")
	node.Start()
	connect := func() *pgx.Conn {
		conn, err := pgx.Connect(t.Context(), dsn)
		check(t, err)
		t.Cleanup(func() { _ = conn.Close(context.Background()) })
		return conn
	}
	reader, maintainer := connect(), connect()
	want := []string{fmt.Sprintf("REINDEX on surehook.endpoints, in the database session with pid %d ", maintainer.PgConn().PID()),
		fmt.Sprintf("waits for the transaction of pid %d ", reader.PgConn().PID())}
	_, err := reader.Exec(t.Context(), `BEGIN; SELECT FROM surehook.endpoints WHERE id = 'whk_1'`)
	check(t, err)
	var reindex sync.WaitGroup
	reindex.Go(func() {
		if _, err := maintainer.Exec(t.Context(), `REINDEX TABLE surehook.endpoints`); err != nil {
			t.Errorf("the command gives %v, want it to finish", err)
		}
	})
	defer func() {
		_, err := reader.Exec(t.Context(), `COMMIT`)
		if err != nil {
			t.Errorf("the reader's commit gives %v, want its transaction to be left alone", err)
		}
		reindex.Wait()
	}()

	for _, text := range want {
		testkit.WaitFor(t, patience, "the problems to include "+text, func() bool {
			_, body, err := node.Request(nodetest.AdminKey, "GET", "/v1/problems", "")
			return err == nil && strings.Contains(body.Raw, text)
		})
		testkit.WaitFor(t, patience, "the log to include "+text, func() bool { return strings.Contains(node.Log.String(), text) })
	}
}
