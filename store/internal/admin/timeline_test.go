package admin

import "testing"

// emptyTail is a history of two parts. The first has three rows, and the second has none.
type emptyTail struct {
	HistoryTx
	queries int
}

const lastKeyBeforeTail = 7

func (*emptyTail) Walk(keys KeyRange, _ bool, f func(KeyRange) (bool, error)) error {
	for range 2 {
		if _, err := f(keys); err != nil {
			return err
		}
	}
	return nil
}

func (h *emptyTail) Query(_ string, _, dest []any, _ func()) error {
	h.queries++
	if h.queries > 1 {
		*dest[0].(*int) = 0
		return ScanNull(dest[1])
	}
	*dest[0].(*int) = 3
	*dest[1].(*int64) = lastKeyBeforeTail
	return nil
}

func TestReachKeepsTheLastKeyAfterAnEmptyPart(t *testing.T) {
	history := &emptyTail{}
	key, total, err := timeline{table: `events e`, key: `e.key`, keys: AllKeys}.reach(history, 10)
	if err != nil {
		t.Fatal(err)
	}
	if history.queries != 2 {
		t.Fatalf("got %d queries, want one for each of the 2 parts", history.queries)
	}
	if key != lastKeyBeforeTail {
		t.Errorf("got the key %d, want %d", key, lastKeyBeforeTail)
	}
	if total != 3 {
		t.Errorf("got %d rows, want 3", total)
	}
}
