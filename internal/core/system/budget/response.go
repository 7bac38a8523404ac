package budget

import (
	"net/http"
	"time"
)

// largeResponse is the size from which a response counts against the memory budget while
// it is sent. A smaller one fits in the socket's buffer, and costs no more than its connection.
const largeResponse = 64 << 10

// Serve starts a Request for an HTTP request. Writing to the returned writer ends the
// request's turn, so a slow reader holds only the memory of its response. The caller must
// call Release.
func Serve(w http.ResponseWriter, r *http.Request) (http.ResponseWriter, *http.Request, *Request) {
	ctx, request := NewRequest(r.Context())
	return &responseWriter{w, request}, r.WithContext(ctx), request
}

type responseWriter struct {
	http.ResponseWriter
	request *Request
}

// Unwrap serves http.ResponseController.
func (w *responseWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *responseWriter) Write(body []byte) (int, error) {
	turn := w.request.turn
	if turn == nil || len(body) < largeResponse {
		w.request.pause()
		return w.ResponseWriter.Write(body)
	}
	turn.send(int64(cap(body)), w.abort)
	defer w.request.pause()
	return w.ResponseWriter.Write(body)
}

func (w *responseWriter) abort() {
	_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now()) // without a connection, a write cannot stall
}
