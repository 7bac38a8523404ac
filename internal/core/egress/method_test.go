package egress

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestPutAndPatch(t *testing.T) {
	ca := newAuthority(t)
	rc := newReceiver(t, ca.serverConfig(t, "hooks.example.com"), answering(noContent))
	proxied := through(t, Config{RootCAs: ca.pool, Resolver: resolving("hooks.example.com", pub4)}, tunnel(t, nil, rc.addr(), established).url())
	_, http2, _ := speaking(t, Config{}, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = fmt.Fprintf(w, "%s %s %s", r.Method, r.Proto, body)
	})
	for i, method := range []string{http.MethodPut, http.MethodPatch} {
		want(t, proxied.Do(t.Context(), &Request{Target: target(t, proxied, hooks), Method: method, Body: []byte("a=1"), Timeout: patience}), "", "")
		if got := rc.requests()[i]; !strings.HasPrefix(got, method+" /in?token=SECRET HTTP/1.1\r\n") || !strings.Contains(got, "Content-Length: 3\r\n") {
			t.Errorf("through a proxy: %q", got)
		}
		res := http2.Do(t.Context(), &Request{Target: target(t, http2, hooks), Method: method, Body: []byte("a=1"), Answer: true, Timeout: patience})
		if string(res.Body) != method+" HTTP/2.0 a=1" {
			t.Errorf("HTTP/2: %+v", res)
		}
	}
}
