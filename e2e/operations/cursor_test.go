package operations

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/surehook/surehook/internal/testkit/nodetest"
)

func TestCursorFromLostHistoryAcknowledgesNoNewEvents(t *testing.T) {
	t.Run("SQLite", func(t *testing.T) {
		t.Parallel()
		node := nodetest.New(t, "")
		backup := filepath.Join(t.TempDir(), "backup.db")
		runLostCursor(t, node, rewinder{
			mark: func() { node.Run("backup", "--data", node.Data, backup) },
			rewind: func() {
				node.Stop()
				node.Run("restore", "--data", node.Data, "--force", backup)
				node.Start()
			},
		})
	})
	t.Run("PostgreSQL", func(t *testing.T) {
		t.Parallel()
		db := restoredDump(t)
		runLostCursor(t, nodetest.New(t, db.nodeDSN), db)
	})
}

func runLostCursor(t *testing.T, node *nodetest.Node, db rewinder) {
	t.Helper()
	node.Start()
	inbox := "/v1/webhooks/" + node.Call("POST", "/v1/webhooks", `{"platform":true,"target":"pull"}`).Get("id").String() + "/events"
	add := func(ids ...string) (cursor string) {
		for _, id := range ids {
			publish(t, node, fmt.Sprintf(`{"id":%q,"type":"a.created","data":{}}`, id))
		}
		return node.Call("GET", inbox, "").Get("next_cursor").String()
	}
	add("kept")
	db.mark()
	cursor := add("lost-1", "lost-2")
	db.rewind()
	resume(t, node)
	add("new-1", "new-2", "new-3")

	var got []string
	for _, id := range node.Call("GET", inbox+"?cursor="+cursor, "").Get("items.#.id").Array() {
		got = append(got, id.String())
	}
	if want := []string{"new-1", "new-2", "new-3"}; !slices.Equal(got, want) {
		t.Errorf("the reader got %v, want %v", got, want)
	}
}
