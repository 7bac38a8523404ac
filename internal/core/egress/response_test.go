package egress

import (
	"bufio"
	"crypto/tls"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/surehook/surehook"
)

func TestStatusDecidesDespiteMalformedResponse(t *testing.T) {
	const sized, chunks = "Content-Length: 2\r\n\r\nok", "\r\n2\r\nok\r\n0\r\n"
	const chunked = "Transfer-Encoding: chunked\r\n"
	for name, rest := range map[string]string{
		"chunked twice":        chunked + chunked + chunks + "\r\n",
		"chunked and a length": chunked + "Content-Length: 9\r\n" + chunks + "\r\n",
		"list of codings":      "Transfer-Encoding: gzip, chunked\r\n" + chunks + "\r\n",
		"unknown coding":       "Transfer-Encoding: identity\r\n" + sized,
		"invalid trailer":      chunked + chunks + "oops\r\n\r\n",
		"invalid chunk":        chunked + "\r\n2\r\nok\r\nzz\r\n",
		"no colon":             "oops\r\n" + sized,
		"space in a name":      "X Y : 1\r\n" + sized,
		"control character":    "X: \x00\r\n" + sized,
		"folded line":          " X: 1\r\n" + sized,
		"two lengths":          "Content-Length: 3\r\n" + sized,
		"negative length":      "Content-Length: -1\r\n\r\nok",
	} {
		t.Run(name, func(t *testing.T) {
			for status, code := range map[string]surehook.Code{"200 OK": surehook.OK, "429 Later": surehook.Status429} {
				rc, c := newReceiver(t, nil, answering("HTTP/1.1 "+status+"\r\nRetry-After: 7\r\n"+rest)), local(t)
				for range 2 {
					if res := post(t, c, rc.url(), "{}"); res.Code != code || res.Reused || string(res.Body) != "ok" || len(res.RetryAfter) != 1 {
						t.Errorf("%+v", res)
					}
				}
			}
		})
	}
}

func TestStatusDecidesWhenTheConnectionEnds(t *testing.T) {
	for response, status := range map[string]int{
		"HTTP/1.1 200 OK": 200, "HTTP/1.1 200\n": 200, "\r\nHTTP/1.1 200 OK\r\nX-Cut": 200,
		"HTTP/1.1 100 Continue\r\noops\r\n\r\nHTTP/1.1 503 Busy\r\n": 503,
		"HTTP/1.1 20": 0, "HTTP/1.1 2000 OK\r\n": 0, "HTTP/1.1 100 Continue\r\n": 0,
	} {
		rc := newReceiver(t, nil, func(p *peer) {
			p.request()
			p.say(response)
			if p.nr == 2 {
				p.reset()
			}
		})
		for range 2 {
			if res := post(t, local(t), rc.url(), "{}"); res.Status != status || (res.Code == surehook.OK) != (status == 200) {
				t.Errorf("%q: %+v", response, res)
			}
		}
	}
}

func TestEarlyRejectionEndsTheUpload(t *testing.T) {
	ca := newAuthority(t)
	_, c := secured(t, ca.serverConfig(t, "hooks.example.com"), Config{RootCAs: ca.pool}, func(p *peer) {
		_, _ = p.br.ReadByte()
		p.say("HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n")
		p.hold()
	})
	res := post(t, c, hooks, strings.Repeat("b", 16<<20))
	want(t, res, surehook.Status4xx, "413")
	if res.Phases.Total >= patience {
		t.Error("the attempt lasted until its deadline")
	}
}

func TestEarlySuccessStillGetsTheWholeBody(t *testing.T) {
	const size = 8 << 20
	eachProtocol(t, func(t *testing.T, h2 bool) {
		got := make(chan int64, 1)
		c := origin(t, h2, Config{}, func(w http.ResponseWriter, r *http.Request) {
			control := http.NewResponseController(w)
			_ = control.EnableFullDuplex()
			w.Header().Set("Content-Length", "0")
			_ = control.Flush()
			n, _ := io.Copy(io.Discard, r.Body)
			got <- n
		})
		want(t, post(t, c, hooks, strings.Repeat("b", size)), "", "")
		if n := <-got; n != size {
			t.Errorf("%d bytes arrived", n)
		}
	})
}

func TestTLSFailureAfterTheHandshakeNamesItsCause(t *testing.T) {
	ca := newAuthority(t)
	for record, cause := range map[string]string{"\x17\x03\x03\x00\x20" + strings.Repeat("x", 32): "bad record MAC", noContent: "record with version"} {
		_, c := secured(t, ca.serverConfig(t, "hooks.example.com"), Config{RootCAs: ca.pool}, func(p *peer) {
			p.request()
			_, _ = io.WriteString(p.Conn.(*tls.Conn).NetConn(), record)
			p.hold()
		})
		want(t, post(t, c, hooks, "{}"), surehook.TLS, cause)
	}
}

// A connection may be reused only if net/http agrees on where the response ends.
func FuzzReusableResponseMatchesNetHTTP(f *testing.F) {
	f.Add(noContent)
	f.Add("HTTP/1.0 200 OK\r\nConnection: keep-alive\r\nContent-Length: 2\r\n\r\nok")
	f.Add("HTTP/1.1 500 No\r\nX: " + strings.Repeat("x", 100) + "\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\nA: b\r\n\r\n")
	f.Fuzz(func(t *testing.T, wire string) {
		ours := bufio.NewReaderSize(strings.NewReader(wire), 32)
		head, err := readHead(ours)
		var body []byte
		truncated := false
		if err == nil && !head.bodyless() {
			body, truncated, _ = head.readExcerpt(ours, 4096)
		}
		theirs := bufio.NewReader(strings.NewReader(wire))
		resp, refused := http.ReadResponse(theirs, nil)
		if refused != nil || resp.StatusCode < 200 || resp.ProtoMajor != 1 {
			return
		}
		if err != nil || head.status != resp.StatusCode {
			t.Fatalf("status %d, %v; want %d", head.status, err, resp.StatusCode)
		}
		wantBody, err := io.ReadAll(resp.Body)
		rest, _ := io.ReadAll(ours)
		wantRest, _ := io.ReadAll(theirs)
		if err == nil && !truncated && head.reusable() && (resp.Close || string(body) != string(wantBody) || len(rest) != len(wantRest)) {
			t.Fatalf("body %q, then %q; want %q, then %q", body, rest, wantBody, wantRest)
		}
	})
}
