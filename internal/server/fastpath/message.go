package fastpath

import (
	"bytes"
	"cmp"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
)

const (
	maxHead = 4 << 10
	maxBody = 32 << 10
)

// request is a connection's reusable request.
type request struct {
	http.Request
	values []string // backs the header's values
	body   body
}

type body struct{ bytes.Reader }

func (*body) Close() error { return nil }

// parse reports whether the request at the start of b can qualify for the fast
// path. If size exceeds len(b), at least size bytes are needed to continue.
func (r *request) parse(b, requestLine []byte, template *http.Request) (size int, ok bool) {
	if !bytes.HasPrefix(b, requestLine) {
		return len(b) + 1, bytes.HasPrefix(requestLine, b)
	}
	const headEnd = "\r\n\r\n"
	end := bytes.Index(b[:min(len(b), maxHead)], []byte(headEnd))
	if end < 0 {
		return len(b) + 1, len(b) < maxHead
	}
	if end < len(requestLine) || !r.parseFields(string(b[len(requestLine):end]), template) {
		return 0, false
	}
	start := end + len(headEnd)
	if size = start + int(r.ContentLength); size <= len(b) {
		r.body.Reset(b[start:size])
		r.Body = &r.body
	}
	return size, true
}

// parseFields accepts only well-formed fields that occur once and that net/http
// would not act on, apart from Host and Content-Length.
func (r *request) parseFields(fields string, template *http.Request) bool {
	header := emptied(r.Header)
	r.Request, r.values = *template, r.values[:0]
	r.Header = header
	for line := range strings.SplitSeq(fields, "\r\n") {
		name, value, ok := strings.Cut(line, ":")
		if !ok || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return false
		}
		name, value = http.CanonicalHeaderKey(name), strings.Trim(value, " \t")
		switch name {
		case "Transfer-Encoding", "Trailer", "Expect", "Upgrade", "Pragma":
			return false
		case "Connection":
			ok = len(value) == len("keep-alive") && strings.EqualFold(value, "keep-alive")
		case "Host":
			r.Host, ok = value, httpguts.ValidHostHeader(value)
		case "Content-Length":
			n, err := strconv.ParseUint(value, 10, 31)
			r.ContentLength, ok = int64(n), err == nil && n <= maxBody
		case "Traceparent":
			value = strings.Clone(value) // kept with the event; must not retain the whole header
		}
		r.values = append(r.values, value)
		n := len(r.values)
		if header[name] = r.values[n-1 : n : n]; !ok || len(header) != n {
			return false
		}
	}
	delete(header, "Host")
	return r.Host != "" && r.ContentLength > 0
}

func emptied(h http.Header) http.Header {
	if h == nil {
		return http.Header{}
	}
	clear(h)
	return h
}

// response is a connection's reusable, buffering http.ResponseWriter.
type response struct {
	header http.Header
	status int
	body   []byte
	wire   bytes.Buffer

	date       []string
	dateSecond int64
}

func (w *response) reset() { w.header, w.status, w.body = emptied(w.header), 0, w.body[:0] }

func (w *response) Header() http.Header { return w.header }

func (w *response) WriteHeader(status int) { w.status = cmp.Or(w.status, status) }

func (w *response) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	w.body = append(w.body, p...)
	return len(p), nil
}

func (w *response) encode(now time.Time) []byte {
	w.WriteHeader(http.StatusOK)
	if now.Unix() != w.dateSecond {
		w.date, w.dateSecond = []string{now.UTC().Format(http.TimeFormat)}, now.Unix()
	}
	w.header["Date"] = w.date
	delete(w.header, "Content-Length")

	w.wire.Reset()
	b := strconv.AppendInt(append(w.wire.AvailableBuffer(), "HTTP/1.1 "...), int64(w.status), 10)
	b = append(append(b, ' '), http.StatusText(w.status)...)
	b = strconv.AppendInt(append(b, "\r\nContent-Length: "...), int64(len(w.body)), 10)
	w.wire.Write(append(b, "\r\n"...))
	_ = w.header.Write(&w.wire) // a buffer cannot fail
	w.wire.WriteString("\r\n")
	w.wire.Write(w.body)
	return w.wire.Bytes()
}
