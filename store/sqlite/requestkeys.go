package sqlite

import (
	"context"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"
)

const (
	maxBufferedKeys = 32 << 10

	indexLoggedKeys = `INSERT OR IGNORE INTO message_keys (id, key) SELECT id, key FROM request_key_log`

	// These insert nothing if the subquery is NULL.
	logKey         = `INSERT OR IGNORE INTO request_key_log (id, key) VALUES ((SELECT ?1 WHERE NOT EXISTS (SELECT 1 FROM message_keys WHERE id = ?1)), ?2)`
	indexLoggedKey = `INSERT OR IGNORE INTO message_keys (id, key) VALUES (?1, (SELECT key FROM request_key_log WHERE key = ?2))`
)

// keyBuffer lets the writer find the request keys that are not in message_keys yet.
//
// These keys are random, so indexing them at once would write a page for each message.
// They are appended to request_key_log instead, and indexed later in groups with the same
// first byte, which share pages. An entry counts only if the log has its row, so rollbacks
// and retention need not update the buffer.
type keyBuffer struct {
	groups [256]struct {
		events map[string]int64
		oldest int64
	}
	size int
}

func (b *keyBuffer) add(id string, event int64) {
	g := &b.groups[id[0]]
	if g.events == nil {
		g.events, g.oldest = map[string]int64{}, event
	}
	b.size -= len(g.events)
	g.events[id] = event
	b.size += len(g.events)
}

// indexKey moves a request key to message_keys if it is buffered.
func (c *conn) indexKey(id string) error {
	if c.requestKeys == nil {
		loaded := new(keyBuffer)
		if err := c.each(`SELECT id, key FROM request_key_log ORDER BY key`, nil, func(st *sqlite3.Stmt) error {
			loaded.add(st.ColumnText(0), st.ColumnInt64(1))
			return nil
		}); err != nil {
			return err
		}
		c.requestKeys = loaded
	}
	event, buffered := c.requestKeys.groups[id[0]].events[id]
	if !buffered {
		return nil
	}
	_, err := c.insertKey(indexLoggedKey, id, event)
	if err == nil {
		_, err = c.exec(`DELETE FROM request_key_log WHERE key = ?`, event)
	}
	return err
}

// takeRequestKey gives a key to an event, unless another one holds it.
func (c *conn) takeRequestKey(id string, event int64) (bool, error) {
	if err := c.indexKey(id); err != nil {
		return false, err
	}
	free, err := c.insertKey(logKey, id, event)
	if free {
		c.requestKeys.add(id, event)
	}
	return free, err
}

// commitWithKeys commits, after indexing the oldest group if the buffer is full.
func (c *conn) commitWithKeys() error {
	b := c.requestKeys
	if b == nil || b.size < maxBufferedKeys {
		return c.commit()
	}
	group, oldest := &b.groups[0], int64(math.MaxInt64)
	for i := range b.groups {
		if g := &b.groups[i]; g.events != nil && g.oldest < oldest {
			group, oldest = g, g.oldest
		}
	}
	for _, id := range slices.Sorted(maps.Keys(group.events)) {
		if _, err := c.insertKey(indexLoggedKey, id, group.events[id]); err != nil {
			return err
		}
	}
	if _, err := c.exec(`DELETE FROM request_key_log WHERE key <= ?`, oldest); err != nil {
		return err
	}
	if err := c.commit(); err != nil {
		return err
	}
	b.size, group.events = b.size-len(group.events), nil
	return nil
}

// KeyHolder implements storage.MessageLog. It indexes a buffered key first.
func (s *Store) KeyHolder(ctx context.Context, key string) (int64, error) {
	if key != "" && !strings.Contains(key, " ") { // only request keys have no space
		if err := s.write(1, func(c *conn) error { return c.indexKey(key) }); err != nil {
			return 0, err
		}
	}
	return s.sharedMethods.KeyHolder(ctx, key)
}
