package receiver_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/surehook/surehook/receiver"
)

// Verify checks a request in a handler of your own. Unlike Handle, it does not detect duplicates.
func ExampleReceiver_Verify() {
	// The clock is fixed only because the example's request has a fixed timestamp.
	clock := receiver.WithClock(func() time.Time { return time.Unix(1614265330, 0) })
	rc, err := receiver.New(receiver.Standard("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"), receiver.NoDedupe, clock)
	if err != nil {
		panic(err)
	}
	handler := func(w http.ResponseWriter, r *http.Request) {
		m, err := rc.Verify(w, r)
		if rejected, ok := errors.AsType[*receiver.Error](err); ok {
			fmt.Println("rejected with", rejected.Status)
			w.WriteHeader(rejected.Status)
			return
		}
		fmt.Printf("verified %s: %s\n", m.ID, m.Body)
	}

	// The signature covers the first body, but not the second.
	for _, body := range []string{`{"test": 2432232314}`, `{"test": 1}`} {
		r := httptest.NewRequest(http.MethodPost, "/hooks", strings.NewReader(body))
		r.Header.Set("webhook-id", "msg_p5jXN8AQM9LWM0D4loKWxJek")
		r.Header.Set("webhook-timestamp", "1614265330")
		r.Header.Set("webhook-signature", "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=")
		handler(httptest.NewRecorder(), r)
	}
	// Output:
	// verified msg_p5jXN8AQM9LWM0D4loKWxJek: {"test": 2432232314}
	// rejected with 401
}
