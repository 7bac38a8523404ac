package receiving

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"runtime"
	"unicode/utf8"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/jsonfield"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/core/wire/recorded"
)

// openRecording opens the file of listen --record. Requests can carry credentials, so a new file
// is private. An existing one that is not gets a warning, or is refused if hasSecrets is set.
func openRecording(c *kit.CLI, path string, hasSecrets bool) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, kit.Fail(kit.ExitUsage, "", "--record: %w", err)
	}
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Mode().Perm()&0o044 == 0 || runtime.GOOS == "windows" {
		return f, nil //nolint:nilerr // the mode is unknown, and writing may still work
	}
	if hasSecrets {
		_ = f.Close() // nothing was written
		return nil, kit.Fail(kit.ExitUsage, "run chmod 600 on it, or name a new file", "--record: other users can read this file, and the profile's requests carry the secret")
	}
	c.Warn("other users can read the --record file, which gets any credentials in the requests; run chmod 600 on it")
	return f, nil
}

// recordingReader reads the file of listen --record, one line at a time.
type recordingReader struct {
	in      *bufio.Reader
	maxLine int // bytes
	line    int // the number of the last line read
}

// badRecordError is a line that is no recorded request. The lines after it can still be read.
type badRecordError struct{ reason string }

func (e *badRecordError) Error() string { return e.reason }

func newRecordingReader(r io.Reader, maxLine int) *recordingReader {
	return &recordingReader{in: bufio.NewReader(usertext.NewReader(r)), maxLine: maxLine}
}

// next returns the next request with canonical header names, a *badRecordError, or io.EOF.
// An error never quotes the line, which may have credentials.
func (rr *recordingReader) next() (*received, error) {
	var line []byte
	for len(line) == 0 {
		raw, err := rr.readLine()
		if err != nil {
			return nil, err
		}
		line = bytes.TrimSpace(bytes.TrimPrefix(raw, []byte(usertext.BOM))) // joined files have several
	}
	var r received
	err := json.Unmarshal(line, &r)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrong.Field != "" {
		return nil, &badRecordError{"is not a recorded request: its field " + jsonfield.Path(&r, wrong) + " has another type"}
	}
	switch {
	case !utf8.Valid(line):
		return nil, &badRecordError{"is not UTF-8; save the file as UTF-8"}
	case !json.Valid(line):
		return nil, &badRecordError{"is not a recorded request: it is not one complete JSON value"}
	case err != nil:
		return nil, &badRecordError{"is not a recorded request: it needs an object, with time in RFC 3339 and body_base64 in base64"}
	case r.Method == "" || r.Header == nil:
		return nil, &badRecordError{"is not a recorded request: it lacks method or header"}
	}
	canonical := http.Header{}
	for name, values := range r.Header {
		for _, value := range values {
			canonical.Add(name, value)
		}
	}
	r.Header = canonical
	return &r, nil
}

func (rr *recordingReader) readLine() ([]byte, error) {
	var line []byte
	size := 0
	err := bufio.ErrBufferFull
	for errors.Is(err, bufio.ErrBufferFull) {
		var part []byte
		part, err = rr.in.ReadSlice('\n')
		size += len(part)
		if size <= rr.maxLine {
			line = append(line, part...)
		}
	}
	if err != nil && (size == 0 || !errors.Is(err, io.EOF)) {
		return nil, err
	}
	rr.line++
	if size > rr.maxLine {
		return nil, &badRecordError{fmt.Sprintf("is longer than %d MiB", rr.maxLine>>20)}
	}
	return line, nil
}

// request returns r for package recorded. The two share their headers.
func (r *received) request() *recorded.Request {
	target := cmp.Or(r.RawPath, (&url.URL{Path: r.Path}).EscapedPath(), "/")
	if r.Query != "" {
		target += "?" + r.Query
	}
	return &recorded.Request{Time: r.Time, Method: r.Method, Host: cmp.Or(r.Host, r.Header.Get("Host")), Target: target, Header: r.Header, Body: r.body()}
}
