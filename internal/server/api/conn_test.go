package api

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

func TestIgnoringADisconnectAffectsOneRequest(t *testing.T) {
	waiting := make(chan struct{})
	canceled := make(chan struct{})
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			close(waiting)
			<-r.Context().Done()
			close(canceled)
			return
		}
		c, _ := connOf(r)
		if r.Method == http.MethodDelete {
			// Without a body, the check starts before the handler, so nothing consumes the flag.
			runtime.Gosched()
			c.ignoreDisconnect.Store(true)
			return
		}
		c.ignoreDisconnect.Store(true)
		body, _ := io.ReadAll(r.Body) // the client checks the echo
		testkit.WaitFor(t, time.Minute, "net/http's disconnect check", func() bool { return !c.ignoreDisconnect.Load() })
		_, _ = w.Write(body)
	}))
	server.Listener = Listener(server.Listener)
	server.Config.ConnContext = ConnContext
	server.Config.ConnState = ConnState
	server.Start()
	defer server.Close()

	client, err := net.Dial("tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	const post = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\n"
	const noBody = " / HTTP/1.1\r\nHost: a\r\n\r\n"
	if _, err := io.WriteString(client, post+"1"+post+"2"+"DELETE"+noBody+"GET"+noBody); err != nil {
		t.Fatal(err)
	}
	responses := bufio.NewReader(client)
	for _, want := range []string{"1", "2", ""} {
		res, err := http.ReadResponse(responses, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := io.ReadAll(res.Body); string(got) != want {
			t.Errorf("pipelined response is %q, want %q", got, want)
		}
	}
	<-waiting
	if err := client.Close(); err != nil {
		t.Fatal(err)
	}
	<-canceled
}
