package sqlite

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/messagelog"
)

const pruneMessageKeys = `DELETE FROM message_keys WHERE key = ?1 AND id IN (
	SELECT request_key FROM events WHERE key = ?1 UNION ALL SELECT tenant || ' ' || (nullif(message, '') ->> 'uid') FROM events WHERE key = ?1)`

// appendMessage stores an event with its message keys, unless one of them is taken.
func (s *Store) appendMessage(c *conn, a *surehook.Append, hash []byte, now time.Time, out *surehook.Appended) error {
	e := a.Event
	if inserted, err := s.insert(c, e, hash, now); err != nil || !inserted {
		out.Err = errTaken()
		return err
	}
	for _, key := range messagelog.Keys(e) {
		h, err := c.hot(`INSERT OR IGNORE INTO message_keys (id, key) VALUES (?,?)`)
		if err != nil {
			return err
		}
		h.text(1, key)
		h.num(2, e.Key)
		if n, err := h.run(); err != nil {
			return err
		} else if n == 0 {
			out.Err = messagelog.ErrKeyTaken
			return deleteMessage(c, e.Key)
		}
	}
	out.EventKey = e.Key
	return s.stageTargets(c, e, a.Targets, now, out)
}

func deleteMessage(c *conn, key int64) error {
	_, err := c.exec(pruneMessageKeys, key)
	if err == nil {
		_, err = c.exec(`DELETE FROM events WHERE key = ?`, key)
	}
	return err
}
