package sqlite

import (
	"time"

	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/storage"
)

// appendMessage stores an event with its message keys, unless one of them is taken.
func (s *Store) appendMessage(c *conn, a *storage.Append, enc *encodedEvent, now time.Time, out *storage.Appended) error {
	e, m := a.Event, a.Event.Message
	free, err := s.insert(c, e, enc, now)
	if err != nil || !free {
		out.Err = errTaken()
		return err
	}
	if m.UID != "" {
		free, err = c.insertKey(`INSERT OR IGNORE INTO message_keys (id, key) VALUES (?,?)`, messagelog.UIDKey(e.Tenant, m.UID), e.Key)
	}
	if free && m.RequestKey != "" {
		free, err = c.takeRequestKey(m.RequestKey, e.Key)
	}
	if err != nil {
		return err
	}
	if !free {
		out.Err = messagelog.ErrKeyTaken
		return deleteEvent(c, e.Key)
	}
	out.EventKey = e.Key
	return s.stageTargets(c, e, a.Targets, now, out)
}

func (c *conn) insertKey(sql, id string, event int64) (inserted bool, err error) {
	h, err := c.hot(sql)
	if err != nil {
		return false, err
	}
	h.text(1, id)
	h.num(2, event)
	n, err := h.run()
	return err == nil && n == 1, err
}

// deleteEvent removes an event with its keys, dead letters and cancellations.
func deleteEvent(c *conn, key int64) error {
	for _, sql := range []string{
		`DELETE FROM message_keys WHERE key = ?1 AND id = (SELECT request_key FROM events WHERE key = ?1)`,
		`DELETE FROM message_keys WHERE key = ?1 AND id = (SELECT tenant || ' ' || (message ->> 'uid') FROM events WHERE key = ?1 AND json_valid(message))`,
		`DELETE FROM request_key_log WHERE key = ?`,
		`DELETE FROM dead_letters WHERE event_key = ?`,
		`DELETE FROM cancellations WHERE event_key = ?`,
		`DELETE FROM events WHERE key = ?`,
	} {
		if _, err := c.exec(sql, key); err != nil {
			return err
		}
	}
	return nil
}
