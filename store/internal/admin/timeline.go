package admin

// timeline is the rows of a partitioned table that one index returns in key order.
type timeline struct {
	table, key string
	scope      Query // the conditions of the index, and of the time range
	keys       KeyRange
	ascending  bool
}

// walk calls f with the conditions and the ORDER BY clause for one part of t after another.
func (t timeline) walk(tx HistoryTx, f func(q Query, order string) (done bool, err error)) error {
	order := ` ORDER BY ` + t.key
	if !t.ascending {
		order += ` DESC`
	}
	return tx.Walk(t.keys, t.ascending, func(part KeyRange) (bool, error) {
		q := t.scope.Clone()
		q.InRange(t.key, part)
		return f(q, order)
	})
}

// nth returns the key of the nth row, or 0 if there are fewer.
func (t timeline) nth(tx HistoryTx, n int) (int64, error) {
	key, count, err := t.reach(tx, n)
	if count < n {
		return 0, err
	}
	return key, err
}

// reach counts the first n rows, and returns the key of the last of them.
func (t timeline) reach(tx HistoryTx, n int) (key int64, total int, err error) {
	last := `min(key)`
	if t.ascending {
		last = `max(key)`
	}
	err = t.walk(tx, func(q Query, order string) (bool, error) {
		var count int
		var partKey int64
		sql := `SELECT count(*), ` + last + ` FROM (SELECT key FROM surehook.` + t.table + q.Where() + order + ` LIMIT ` + q.Arg(n-total) + `) part`
		err := tx.Query(sql, q.Args, []any{&count, &partKey}, func() {})
		if count > 0 {
			key = partKey
		}
		total += count
		return total == n, err
	})
	return key, total, err
}

// after returns the part of t that follows a key, or all of t if the key is 0.
func (t timeline) after(key int64) timeline {
	if t.ascending {
		t.keys.Low = max(t.keys.Low, key+1)
	} else {
		t.keys = t.keys.below(key)
	}
	return t
}

// through returns the part of t that ends with a key, or all of t if the key is 0.
func (t timeline) through(key int64) timeline {
	if t.ascending && key != 0 {
		t.keys.High = key + 1
	} else {
		t.keys.Low = max(t.keys.Low, key)
	}
	return t
}

// where returns the rows of t that also meet the conditions that filter adds.
func (t timeline) where(filter func(*Query)) timeline {
	t.scope = t.scope.Clone()
	filter(&t.scope)
	return t
}

// along reads the first n rows of a timeline.
func (s source[T]) along(tx HistoryTx, t timeline, n int) ([]*T, error) {
	var out []*T
	err := t.walk(tx, func(q Query, order string) (bool, error) {
		rest := q.Where() + order + ` LIMIT ` + q.Arg(n-len(out))
		rows, err := s.all(tx, rest, q.Args...)
		out = append(out, rows...)
		return len(out) == n, err
	})
	return out, err
}
