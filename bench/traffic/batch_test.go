package traffic

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestBatchReceiverCountsEachEventOnce(t *testing.T) {
	var r rig
	s := newStream(load{window: 4, duration: time.Hour, tenant: only(singleTenant)})
	next := windowed(t.Context(), s, r.unpaced(s))
	var data []string
	for range 4 {
		data = append(data, `{"data":`+string(appendData(nil, next()))+`}`)
	}
	receiver := &batchReceiver{ledger: &r.ledger}
	post := func(body string, want int) {
		t.Helper()
		response := httptest.NewRecorder()
		receiver.ServeHTTP(response, httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body)))
		if response.Code != want {
			t.Fatalf("got status %d, want %d", response.Code, want)
		}
	}
	post(data[0], http.StatusNoContent)
	post("["+strings.Join(data[:3], ",")+"]", http.StatusNoContent)
	if got := s.arrivals(0, forever); got != 3 {
		t.Errorf("%d events arrived, want 3", got)
	}
	if got := receiver.eventsPerRequest(); got != 1.5 {
		t.Errorf("got %v events per request, want 1.5", got)
	}
	if got := len(s.places); got != 1 {
		t.Errorf("%d places in the window are taken, want 1", got)
	}
	post(`[{"data":{`+idField+`99,"pad":""}}]`, http.StatusBadRequest)
}

func TestAFullWindowYieldsNoEvent(t *testing.T) {
	var r rig
	s := newStream(load{window: 1, duration: time.Hour, tenant: only(singleTenant)})
	ctx, cancel := context.WithCancel(t.Context())
	next := windowed(ctx, s, r.unpaced(s))
	next()
	cancel()
	if e := next(); e != nil {
		t.Errorf("got event %d, want none before the first has arrived", e.id)
	}
}
