package sqlite

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// A row that is to be pulled is due from its commit on, as any other, until it has
// its number in an inbox; then it is due never, as parked ones are. The writer is one,
// so numbers ascend in the order of commits.

const (
	// newOf are rows of an inbox that have no number yet.
	newOf = ` FROM endpoints e CROSS JOIN pending p ON p.endpoint_key = e.key AND p.owner IS NULL AND p.due <= ?2
		WHERE e.inbox = ?1 AND e.inbox <> 0 AND e.deleted = 0`
	newRows = `SELECT p.event_key, p.due, ifnull((SELECT ` + eventSize + ` FROM events e WHERE e.key = p.event_key), 0)
		FROM pending p WHERE p.endpoint_key = ? AND p.owner IS NULL AND p.due <= ? ORDER BY p.due, p.event_key LIMIT ?`
	numberRow = `UPDATE pending SET inbox = ?, number = ?, size = ?, due = ? WHERE event_key = ? AND endpoint_key = ?`

	inboxPage = `SELECT p.number, p.id, p.endpoint_key, p.attempt, p.first_attempt, ` + eventColumns + `, ` + eventData + `
		FROM pending p CROSS JOIN events e ON e.key = p.event_key WHERE p.inbox = ? AND p.number > ? ORDER BY p.number LIMIT ?`
)

// Pull implements storage.Inboxes. Where enough has its number already, nothing is
// written.
func (s *Store) Pull(ctx context.Context, inbox, after int64, limit, maxBytes int) (storage.InboxPage, error) {
	var out storage.InboxPage
	var fresh int64
	page := func(c *conn) (err error) {
		out, err = pullPage(c, inbox, after, limit, maxBytes)
		return err
	}
	err := s.read(ctx, func(c *conn) error {
		err := page(c)
		if err == nil && !out.More {
			fresh, err = c.int64(`SELECT EXISTS (SELECT 1`+newOf+`)`, inbox, s.now())
		}
		return err
	})
	if err == nil && fresh == 1 {
		var cut bool
		err = s.write(limit, func(c *conn) (err error) {
			_, cut, err = s.number(c, inbox, max(limit, row.NumberStep))
			return err
		})
		if err == nil {
			err = s.read(ctx, page)
		}
		out.More = out.More || cut
	}
	if err != nil {
		return storage.InboxPage{}, err
	}
	return out, nil
}

// numberBytes bounds the event data of the rows that one job numbers. An event's size is
// stored after its data, so reading it takes the writer through all of the event's pages.
const numberBytes = 16 << 20

// number gives numbers to what has arrived, and tells to how many. cut reports that
// numberBytes left some rows without one.
func (s *Store) number(c *conn, inbox int64, limit int) (n int, cut bool, err error) {
	last, err := lastNumber(c, inbox)
	if err != nil {
		return 0, false, err
	}
	rows, err := unnumbered(c, inbox, s.now(), limit)
	if err != nil || len(rows) == 0 {
		return 0, false, err
	}
	for size := int64(0); n < len(rows) && size < numberBytes; n++ {
		size += rows[n].size
	}
	cut = n < len(rows)
	rows = rows[:n]
	last = s.inboxFloor.raise(inbox, last)
	for i, r := range rows {
		if _, err := c.exec(numberRow, inbox, last+1+int64(i), r.size, row.Parked, r.event, r.endpoint); err != nil {
			return 0, false, err
		}
	}
	_, err = c.exec(`UPDATE inboxes SET last = ? WHERE key = ?`, last+int64(len(rows)), inbox)
	return n, cut, err
}

// inboxFloor makes the inboxes from before the store was opened skip to a number that grows
// with time. The file may be a restored backup: a reader then holds a cursor with a
// number that was lost, and that cursor must not acknowledge other events.
type inboxFloor struct{ lastInbox, number int64 }

// numbersPerMilli exceeds the rate at which one inbox can receive events.
const numbersPerMilli = 1000

func (s *Store) loadInboxFloor(c *conn) (err error) {
	s.inboxFloor.number = s.now().UnixMilli() * numbersPerMilli
	s.inboxFloor.lastInbox, err = c.int64(`SELECT ifnull(max(key), 0) FROM inboxes`)
	return err
}

// raise returns the number after which an inbox continues.
func (f inboxFloor) raise(inbox, last int64) int64 {
	if inbox > f.lastInbox {
		return last
	}
	return max(last, f.number)
}

// fresh is a row without a number.
type fresh struct{ event, endpoint, due, size int64 }

// unnumbered gives the first rows that have no number yet, of all endpoints that feed
// an inbox: of each as many, by its index, and at most one beyond numberBytes.
func unnumbered(c *conn, inbox int64, now time.Time, limit int) ([]fresh, error) {
	endpoints, err := c.int64s(`SELECT key FROM endpoints WHERE inbox = ? AND inbox <> 0 AND deleted = 0`, inbox)
	if err != nil {
		return nil, err
	}
	var rows []fresh
	for _, endpoint := range endpoints {
		var size int64
		err := c.each(newRows, []any{endpoint, now, limit}, func(st *sqlite3.Stmt) error {
			rows = append(rows, fresh{event: st.ColumnInt64(0), endpoint: endpoint, due: st.ColumnInt64(1), size: st.ColumnInt64(2)})
			if size >= numberBytes {
				return errEnough
			}
			size += st.ColumnInt64(2)
			return nil
		})
		if err != nil && !errors.Is(err, errEnough) {
			return nil, err
		}
	}
	slices.SortFunc(rows, func(a, b fresh) int {
		return cmp.Or(cmp.Compare(a.due, b.due), cmp.Compare(a.event, b.event), cmp.Compare(a.endpoint, b.endpoint))
	})
	return rows[:min(limit, len(rows))], nil
}

func lastNumber(c *conn, inbox int64) (last int64, err error) {
	found, err := c.one(`SELECT last FROM inboxes WHERE key = ?`, []any{inbox}, func(st *sqlite3.Stmt) error {
		last = st.ColumnInt64(0)
		return nil
	})
	if err == nil && !found {
		err = notFound("inbox")
	}
	return last, err
}

func pullPage(c *conn, inbox, after int64, limit, maxBytes int) (storage.InboxPage, error) {
	var out storage.InboxPage
	found, err := c.one(`SELECT dropped, last FROM inboxes WHERE key = ?`, []any{inbox}, func(st *sqlite3.Stmt) error {
		out.Dropped, out.Last = st.ColumnInt64(0), st.ColumnInt64(1)
		return nil
	})
	if err == nil && !found {
		err = notFound("inbox")
	}
	if err != nil {
		return out, err
	}
	size := 0
	err = c.each(inboxPage, []any{inbox, after, limit + 1}, func(st *sqlite3.Stmt) error {
		if len(out.Items) == limit || (size >= maxBytes && len(out.Items) > 0) {
			out.More = true
			return errEnough
		}
		e := scanEventData(st, 5)
		size += e.Size()
		out.Items = append(out.Items, storage.InboxItem{Number: st.ColumnInt64(0), Event: e, Delivery: storage.Delivery{ID: st.ColumnInt64(1), EventKey: e.Key,
			EndpointKey: st.ColumnInt64(2), Attempt: st.ColumnInt(3), FirstAttempt: st.ColumnInt(4)}})
		return nil
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return out, err
}

// NumberedDeliveries implements storage.Inboxes.
func (s *Store) NumberedDeliveries(ctx context.Context, inbox, upTo int64, limit int) (rows []storage.Delivery, err error) {
	err = s.read(ctx, func(c *conn) (err error) {
		rows, err = admin.Numbered(s.adminTx(c), inbox, upTo, limit)
		return err
	})
	return rows, err
}

// TrimInbox implements storage.Inboxes.
func (s *Store) TrimInbox(_ context.Context, r storage.TrimRequest) (ended int, more bool, err error) {
	err = s.write(2*r.Limit, func(c *conn) error {
		ended, more = 0, false
		n, cut, err := s.number(c, r.Inbox, r.Limit)
		if err != nil {
			return err
		}
		var rows []storage.Delivery
		if rows, more, err = admin.InboxExcess(s.adminTx(c), r.Inbox, r.Bound, cut || n == r.Limit, r.Limit); err != nil {
			return err
		}
		ended = len(rows)
		return s.end(c, rows, r.Code, s.now(), true, 1)
	})
	return ended, more, err
}

// dropping counts a row that is about to leave its inbox unfinished.
func dropping(c *conn, d *storage.Delivery) error {
	_, err := c.exec(`UPDATE inboxes SET dropped = dropped + 1 WHERE key = (SELECT nullif(e.inbox, 0) FROM pending p JOIN endpoints e ON e.key = p.endpoint_key
		WHERE p.event_key = ? AND p.endpoint_key = ?)`, d.EventKey, d.EndpointKey)
	return err
}
