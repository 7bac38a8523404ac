package traffic

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/url"
	"testing"
)

func TestTenantsShareIDsAndRepeatsAreIdentical(t *testing.T) {
	const events = 200
	w := Workload{Payloads: [][]byte{[]byte(`{"a":1}`), []byte(`[]`)}, IDs: SharedIDs, Repeats: 1, Owners: 3}
	s := &stream{load: load{workload: w, count: events, tenant: func(i int) string { return w.tenants()[i%2] }}}
	var p publisher
	var requests int
	bodies := map[string]bool{}
	ids := map[string]bool{}
	owners := map[string]bool{}
	err := sendAll(t.Context(), new(rig).unpaced(s), func(e *event) error {
		req, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(bytes.Join(p.encode(e), nil))))
		if err != nil {
			return err
		}
		body, err := io.ReadAll(req.Body)
		if err != nil {
			return err
		}
		if got := readID(bytes.NewReader(body)); got != e.id {
			t.Errorf("the receiver takes event %d for %d", e.id, got)
		}
		var fields struct{ ID, Owner string }
		err = json.Unmarshal(body, &fields)
		requests++
		bodies[string(body)] = true
		ids[fields.ID] = true
		owners[fields.Owner] = true
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	got := [4]int{requests, len(bodies), len(ids), len(owners)}
	if want := [4]int{events + 2, events, events / 2, 3}; got != want {
		t.Errorf("got %v requests, bodies, IDs and owners, want %v", got, want)
	}
}

func TestProxyCountsALargeRequestOnce(t *testing.T) {
	const requests, size = 3, 1 << 20
	database, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = database.Close() }()
	go func() {
		conn, err := database.Accept()
		if err != nil {
			return
		}
		defer func() { _ = conn.Close() }()
		for range requests { // an error fails the client's read
			_, _ = io.CopyN(io.Discard, conn, size)
			_, _ = conn.Write([]byte{1})
		}
	}()
	proxy, err := distantDatabase(t.Context(), "postgres://"+database.Addr().String(), 0)
	if err != nil {
		t.Fatal(err)
	}
	address, err := url.Parse(proxy.dsn)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("tcp", address.Host)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	for range requests {
		if _, err := conn.Write(make([]byte, size)); err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
	}
	if got := proxy.roundTrips.Load(); got != requests {
		t.Errorf("counted %d round trips, want %d", got, requests)
	}
}
