package egress

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httputil"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
)

const (
	maxRetryAfter = 4       // Retry-After fields kept from one response
	maxKeptHeader = 2 << 10 // bytes of Result.Header
	protoHTTP10   = "HTTP/1.0"
	protoHTTP11   = "HTTP/1.1"
)

// responseHead holds the parts of a response header that the client uses.
type responseHead struct {
	status      int
	proto       string
	contentType string
	codings     string // of the content
	location    string
	retryAfter  []string

	fields          []byte // see Result.Header
	fieldsTruncated bool

	length    int64
	hasLength bool
	encoded   bool // Transfer-Encoding is present
	chunked   bool

	close     bool
	keepAlive bool
	idleFor   time.Duration // from Keep-Alive; 0 if unknown

	malformed bool // the connection must not be reused
	unframed  bool // the end of the body cannot be determined
}

// set records one field. The name is in lower case. It copies each value that would
// escape to the heap, so that the short values of other fields need no allocation.
func (h *responseHead) set(name, value string) {
	h.keep(name, value)
	switch name {
	case "content-type":
		h.contentType = or(h.contentType, strings.Clone(value))
	case "content-encoding":
		h.codings = or(h.codings, strings.Clone(value))
	case "location":
		h.location = or(h.location, strings.Clone(value))
	case "retry-after":
		if len(h.retryAfter) < maxRetryAfter {
			h.retryAfter = append(h.retryAfter, printable(strings.Clone(value), 64))
		}
	case "content-length":
		n, err := strconv.ParseUint(value, 10, 63)
		h.unframed = h.unframed || err != nil || h.hasLength && h.length != int64(n)
		h.length, h.hasLength = int64(n), true
	case "transfer-encoding":
		h.malformed = h.malformed || h.encoded || h.proto != protoHTTP11 || !strings.EqualFold(value, "chunked")
		h.encoded = true
		h.chunked = h.proto != protoHTTP10 && (h.chunked || hasToken(value, "chunked"))
	case "connection":
		h.close = h.close || hasToken(value, "close")
		h.keepAlive = h.keepAlive || hasToken(value, "keep-alive")
	case "keep-alive":
		h.idleFor = or(h.idleFor, keepAlive(strings.Clone(value)))
	}
}

// keep adds a field to Result.Header.
func (h *responseHead) keep(name, value string) {
	switch name {
	case "date", "content-length", "transfer-encoding", "connection", "keep-alive":
		if h.success() {
			return
		}
	}
	if len(h.fields)+len(name)+len(value)+2 > maxKeptHeader {
		h.fieldsTruncated = true
		return
	}
	if h.fields == nil {
		h.fields = make([]byte, 0, 256)
	}
	h.fields = append(append(append(append(h.fields, name...), ':'), value...), '\n')
}

func hasToken(value, token string) bool {
	return httpguts.HeaderValuesContainsToken([]string{value}, token)
}

// final reports whether the status ends the exchange. 101 does, because the
// client never asks for an upgrade.
func (h *responseHead) final() bool {
	return h.status >= 200 || h.status == http.StatusSwitchingProtocols
}

func (h *responseHead) success() bool { return h.status >= 200 && h.status <= 299 }

// bodyless reports whether the status forbids a body.
func (h *responseHead) bodyless() bool {
	return h.status < 200 || h.status == http.StatusNoContent || h.status == http.StatusNotModified
}

// reusable reports whether the next bytes after this HTTP/1 response are
// certain to belong to the next response.
func (h *responseHead) reusable() bool {
	switch {
	case h.malformed, h.unframed, h.close, h.status < 200, h.proto == protoHTTP10 && !h.keepAlive:
		return false
	case h.bodyless():
		return !h.encoded && h.length == 0
	}
	return h.chunked != h.hasLength
}

// readHead reads an HTTP/1 response header, skipping interim responses. They
// count towards the reader's size limit, which is all that bounds their number.
// After a valid final status line, only the time and size limits cause an error.
func readHead(br *bufio.Reader) (responseHead, error) {
	if startsWithFrame(br) {
		return responseHead{}, errMalformed
	}
	var h responseHead
	for interim := 0; ; interim++ {
		h = responseHead{malformed: h.malformed}
		err := h.read(br)
		if h.final() {
			return h, err
		}
		if interim > 0 && errors.Is(err, errHeadTooBig) {
			return h, errInterim
		}
		if err != nil {
			return h, err
		}
	}
}

// startsWithFrame detects the first frame of an HTTP/2 server, whose length begins
// with a zero byte. Waiting for the end of that "line" could take until the deadline.
func startsWithFrame(br *bufio.Reader) bool {
	first, err := br.Peek(1)
	if err != nil {
		return false
	}
	return first[0] == 0
}

// read reads one status line and its fields.
func (h *responseHead) read(br *bufio.Reader) error {
	line, err := readLine(br)
	for err == nil && len(line) == 0 {
		h.malformed = true
		line, err = readLine(br)
	}
	if err != nil && (len(line) == 0 || overLimit(err)) {
		return err
	}
	if invalid := h.parseStatus(line); invalid != nil {
		return invalid
	}
	if err == nil {
		err = h.readFields(br)
	}
	if h.final() && !overLimit(err) {
		h.unframed = h.unframed || err != nil
		return nil
	}
	return err
}

func overLimit(err error) bool {
	return errors.Is(err, errHeadTooBig) || errors.Is(err, os.ErrDeadlineExceeded)
}

// readLine returns a line without its ending, valid until the next read.
func readLine(br *bufio.Reader) ([]byte, error) {
	line, err := br.ReadSlice('\n')
	var long []byte
	for errors.Is(err, bufio.ErrBufferFull) {
		long = append(long, line...)
		line, err = br.ReadSlice('\n')
	}
	if long != nil {
		long = append(long, line...)
		line = long
	}
	return bytes.TrimSuffix(bytes.TrimSuffix(line, []byte("\n")), []byte("\r")), err
}

func (h *responseHead) parseStatus(line []byte) error {
	proto, rest, _ := bytes.Cut(line, []byte(" "))
	code, _, _ := bytes.Cut(bytes.TrimLeft(rest, " "), []byte(" "))
	h.proto = protoHTTP11
	if string(proto) != protoHTTP11 {
		h.proto = string(proto)
	}
	switch major, _, ok := http.ParseHTTPVersion(h.proto); {
	case !ok:
		return errMalformed
	case major != 1:
		return errProtocol
	}
	return h.setStatus(string(code))
}

func (h *responseHead) setStatus(code string) error {
	n, err := strconv.ParseUint(code, 10, 16)
	switch {
	case err != nil || len(code) != 3:
		return errMalformed
	case n < 100:
		return errStatus
	}
	h.status = int(n)
	return nil
}

// readFields reads up to the empty line and skips lines that are not fields.
func (h *responseHead) readFields(br *bufio.Reader) error {
	for {
		line, err := readLine(br)
		if err != nil || len(line) == 0 {
			return err
		}
		rawName, rawValue, ok := bytes.Cut(line, []byte(":"))
		name := string(rawName)
		value := string(rawValue)
		if !ok || !ValidHeader(name, value) {
			h.malformed = true
			continue
		}
		var lower [32]byte
		h.set(string(appendLower(lower[:0], name)), strings.Trim(value, " \t"))
	}
}

func appendLower(b []byte, s string) []byte {
	for _, c := range []byte(s) {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		b = append(b, c)
	}
	return b
}

// readExcerpt reads up to limit bytes of an HTTP/1 body. It reports whether
// the body may be longer, and the error that ended the read.
func (h *responseHead) readExcerpt(br *bufio.Reader, limit int64) (body []byte, truncated bool, err error) {
	switch {
	case h.chunked:
		body, truncated, err = excerpt(httputil.NewChunkedReader(br), limit)
		if !truncated {
			var trailer responseHead
			h.malformed = trailer.readFields(br) != nil || trailer.malformed || h.malformed
		}
		return body, truncated, err
	case h.unframed:
		body, _, err = excerpt(io.LimitReader(br, int64(br.Buffered())), limit)
		return body, true, err
	case h.hasLength:
		body, _, err = excerpt(io.LimitReader(br, h.length), min(limit, h.length))
		return body, int64(len(body)) < h.length, err
	}
	return excerpt(br, limit)
}
