package receiving

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"testing"
)

func batchOf(ids ...string) string {
	elements := make([]string, len(ids))
	for i, id := range ids {
		elements[i] = fmt.Sprintf(`{"id":%q,"type":"order.paid","tenant":"acme","sequence":%d,"data":{"n":%d}}`, id, i+1, i)
	}
	return "[" + strings.Join(elements, ",") + "]"
}

func asBatch(size int) func(*http.Request) {
	return func(r *http.Request) {
		r.Method = http.MethodPut
		r.Header.Set("Surehook-Batch-Size", strconv.Itoa(size))
	}
}

func wantOutput(t *testing.T, got string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not in\n%s", want, got)
		}
	}
}

func TestListenShowsBatchesAndOtherBodies(t *testing.T) {
	for _, verifying := range []bool{true, false} {
		addr, l, out := listening(t, false, func(l *listener) {
			if verifying {
				trusting(t, l, listenSecret)
			}
			l.left = 6
		})
		deliver(t, addr, "e2", "<order>\n<id>7</id></order>", func(r *http.Request) { r.Method = http.MethodPatch })
		deliver(t, addr, "batch_1", batchOf("e1", "e2"), asBatch(2))
		deliver(t, addr, "batch_2", batchOf("e1\nforged"), asBatch(1))
		malformed := deliver(t, addr, "batch_3", batchOf("e1"), asBatch(2))
		deliver(t, addr, "batch_4", batchOf("e1"), nil)
		deliver(t, addr, "e3", "To=%2B1&Body=a+b%0Ac", func(r *http.Request) { r.Header.Set("Content-Type", "application/x-www-form-urlencoded") })
		<-l.done
		wantOutput(t, out.String(), "PATCH /  e2", "  <order>\n  <id>7</id></order>", "PUT /  batch_1",
			"event 1 of 2  e1  order.paid, tenant acme, sequence 1\n    {\n", "event 2 of 2  e2  order.paid, tenant acme, sequence 2, seen 1 time before",
			`e1\nforged`, "malformed batch: Surehook-Batch-Size is 2", "Surehook-Batch-Size is missing", "  To = +1\n  Body = a b\\nc")
		if malformed.StatusCode != http.StatusBadRequest {
			t.Errorf("a malformed batch got %d", malformed.StatusCode)
		}
	}
}

func TestListenFailsAndForwardsBatchesByEventID(t *testing.T) {
	forwarded := make(chan string, 4)
	app := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		forwarded <- r.Method + " " + r.Header.Get("Surehook-Batch-Size") + " " + string(body)
	}))
	defer app.Close()
	addr, l, out := listening(t, true, func(l *listener) {
		trusting(t, l, listenSecret)
		l.forward, _ = url.Parse(app.URL)
		l.fail = failRule{status: 500, times: 1}
		l.left = 3
	})
	for i, c := range []struct {
		ids    []string
		status int
	}{{[]string{"e1", "e2"}, 500}, {[]string{"e2", "e3"}, 500}, {[]string{"e3", "e1"}, 200}} {
		if got := deliver(t, addr, fmt.Sprint("batch_", i), batchOf(c.ids...), asBatch(2)).StatusCode; got != c.status {
			t.Fatalf("%v got %d, want %d", c.ids, got, c.status)
		}
	}
	<-l.done
	if got := <-forwarded; got != "PUT 2 "+batchOf("e3", "e1") {
		t.Errorf("forwarded %s", got)
	}
	records(t, out.Bytes(), 3)
	wantOutput(t, out.String(), `{"id":"e2","type":"order.paid","tenant":"acme","sequence":1,"seen":1}`)
}
