package costtest

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// holdLimit ends a hold before the dispatcher stops sending because recording is
// late. A round that reaches it costs more, and another round is the cheapest.
const holdLimit = time.Second

// server is a server with default settings and one endpoint, and a connection to its API.
type server struct {
	t         *testing.T
	key       string
	conn      net.Conn
	responses *bufio.Reader

	oneEvent, manyEvents []byte // requests

	recorded chan struct{} // receives a value for each recorded delivery
	hold     atomic.Bool   // the recorder stops after the next delivery
	awaited  atomic.Int32  // attempts until the recorder continues
	release  chan struct{}
}

func startServer(t *testing.T, dsn string) *server {
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(receiver.Close)
	s := &server{t: t, recorded: make(chan struct{}, batchSize), release: make(chan struct{}, 1)}
	cfg := config.Default()
	cfg.Database = dsn
	cfg.AllowNetworks = enginetest.Loopback()
	cfg.MasterKey = strings.Repeat("B", 42) + "A="
	cfg.GHCommand = "off"
	a := apptest.Start(t, cfg, app.Options{Log: io.Discard, Observe: s.attempted, Engine: s.watchRecorder})
	conn, err := net.Dial("tcp", a.Addr.String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	s.key = a.AdminKey
	s.conn = conn
	s.responses = bufio.NewReader(conn)

	s.send(s.request("/v1/webhooks", `{"tenant_id":"acme","url":"`+receiver.URL+`"}`))
	event := `{"type":"order.paid","tenant_id":"acme","data":{"note":"` + strings.Repeat("x", 1000) + `"}}`
	s.oneEvent = s.request("/v1/events", event)
	s.manyEvents = s.request("/v1/events/batch", `{"events":[`+event+strings.Repeat(","+event, batchSize-1)+`]}`)
	return s
}

func (s *server) request(path, body string) []byte {
	return fmt.Appendf(nil, "POST %s HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\n"+
		"Content-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", path, s.key, len(body), body)
}

// send avoids http.Client, whose allocations would hide those of the server.
func (s *server) send(request []byte) {
	if _, err := s.conn.Write(request); err != nil {
		s.t.Fatal(err)
	}
	res, err := http.ReadResponse(s.responses, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode >= http.StatusMultipleChoices {
		detail, _ := io.ReadAll(res.Body) // only adds detail to the failure
		s.t.Fatalf("%s: %s", res.Status, detail)
	}
}

func (s *server) await(signal <-chan struct{}, count int) {
	timeout := time.NewTimer(time.Minute)
	defer timeout.Stop()
	for range count {
		select {
		case <-signal:
		case <-timeout.C:
			s.t.Fatal("a delivery was not recorded")
		}
	}
}

// holdRecorder stops the recorder until batchSize more attempts have ended.
func (s *server) holdRecorder() {
	select {
	case <-s.release: // left by a hold that reached holdLimit
	default:
	}
	s.awaited.Store(1 + batchSize)
	s.hold.Store(true)
	s.send(s.oneEvent)
	s.await(s.recorded, 1)
}

func (s *server) attempted(engine.Try) {
	if s.awaited.Add(-1) == 0 {
		s.release <- struct{}{}
	}
}

// watchRecorder uses the Arrived hook, which runs on the recorder's goroutine.
func (s *server) watchRecorder(opt *engine.Options) {
	opt.RecordDelay = -1 // the rounds decide which attempts share a commit
	measure := opt.Arrived
	opt.Arrived = func(a engine.Arrival) {
		measure(a)
		held := s.hold.Swap(false)
		s.recorded <- struct{}{}
		if !held {
			return
		}
		select {
		case <-s.release:
		case <-time.After(holdLimit):
		}
	}
}
