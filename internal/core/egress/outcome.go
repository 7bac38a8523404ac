package egress

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/system/socket"
)

var (
	errClosed   = errors.New("the client is closed")
	errBusy     = errors.New("no free connection to the host")
	errInterim  = errors.New("too many 1xx responses")
	errProtocol = errors.New("the response is not valid HTTP: the protocol is not HTTP/1")
	errStatus   = errors.New("the response is not valid HTTP: the status is below 100")

	errMalformed     = &phaseError{text: "the response is not valid HTTP"}
	errUnprocessed   = &phaseError{text: "the receiver refused the HTTP/2 stream"}
	errHTTP1Required = &phaseError{text: "the receiver requires HTTP/1.1"}
)

// longAgo, as a deadline, ends every wait.
var longAgo = time.Unix(1, 0)

type handshakeError struct{ err error }

func (e *handshakeError) Error() string { return e.err.Error() }
func (e *handshakeError) Unwrap() error { return e.err }

// fail turns an error into the outcome. The order matters: a deadline that
// passed is a timeout even if the context ended since, and only then is an
// ended context a cancellation.
func (c *Client) fail(ctx context.Context, a *attempt, err error) {
	res := &a.res
	var blocked *BlockedError
	var dns *dnsError
	var shake *handshakeError
	ended := ctx.Err() != nil
	switch {
	case errors.As(err, &blocked):
		res.Code, res.Err = surehook.SSRFBlocked, blocked.Error()
	case !c.now().Before(a.deadline), ended && errors.Is(context.Cause(ctx), context.DeadlineExceeded):
		res.Code, res.Err = surehook.Timeout, "timed out "+a.phase
	case ended:
		// A code as well, so that nobody who overlooks the flag reads success.
		res.Cancelled, res.Code, res.Err = true, surehook.Connect, "cancelled "+a.phase
	case errors.As(err, &dns):
		res.Code, res.Err = surehook.DNS, dns.text
	case errors.As(err, &shake):
		res.Code, res.Err = surehook.TLS, tlsReason(shake.err)
	case isTLSError(err):
		// TLS 1.3 refuses a client certificate only after the handshake.
		res.Code, res.Err = surehook.TLS, establishedTLSReason(err)
	case errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded):
		res.Code, res.Err = surehook.Connect, "timed out "+a.phase
	default:
		res.Code, res.Err = surehook.Connect, reasonOf(err)
	}
	res.Suspect = c.suspect(a, err)
}

// leaveToProxy reports whether a failed look-up is the proxy's business.
func (c *Client) leaveToProxy(ctx context.Context, a *attempt, err error) bool {
	var dns *dnsError
	return c.proxy != nil && !a.req.Target.lifted && errors.As(err, &dns) && ctx.Err() == nil
}

// reasonOf describes an error in our words. Library texts can hold addresses
// of our own side, the receiver's bytes, or the URL.
func reasonOf(err error) string {
	var phase *phaseError
	var dns *net.DNSError
	switch {
	case errors.As(err, &phase):
		return phase.Error()
	case errors.Is(err, errClosed), errors.Is(err, errBusy), errors.Is(err, errInterim),
		errors.Is(err, errHeadTooBig), errors.Is(err, errProtocol), errors.Is(err, errStatus):
		return err.Error()
	case socket.Is(err, syscall.ECONNREFUSED):
		return "connection refused"
	case socket.Is(err, syscall.ECONNRESET), socket.Is(err, syscall.EPIPE):
		return "the receiver reset the connection"
	case socket.Is(err, syscall.EHOSTUNREACH), socket.Is(err, syscall.ENETUNREACH):
		return "the address is unreachable"
	case socket.Is(err, syscall.EADDRNOTAVAIL):
		return "no local port or address is free"
	case socket.Is(err, syscall.EMFILE), socket.Is(err, syscall.ENFILE):
		return "the sender has too many open files"
	case errors.As(err, &dns):
		return "cannot resolve the host name"
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return "the receiver closed the connection before responding"
	}
	return protocolReason(err.Error())
}

// protocolReason picks the few library texts that are worth telling apart.
func protocolReason(text string) string {
	switch {
	case strings.Contains(text, "Content-Length"):
		return "the response has an invalid or conflicting Content-Length"
	case strings.Contains(text, "malformed"), strings.Contains(text, "transfer encoding"):
		return "the response is not valid HTTP"
	case strings.Contains(text, "connection error"), strings.Contains(text, "http2:"), strings.Contains(text, "stream error"):
		return "the receiver ended the HTTP/2 stream or connection"
	}
	return "the connection failed"
}

// isTLSError reports whether err comes from the TLS layer of an established
// connection. crypto/tls has no type for most of its errors.
func isTLSError(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		return true
	}
	return strings.HasPrefix(strings.TrimPrefix(err.Error(), "local error: "), "tls: ")
}

// establishedTLSReason describes an error for which isTLSError is true.
func establishedTLSReason(err error) string {
	op, isAlert := errors.AsType[*net.OpError](err)
	switch {
	case isAlert && op.Op == "remote error":
		return tlsReason(err)
	case strings.Contains(err.Error(), "no renegotiation"):
		return "the receiver requested more than one TLS renegotiation"
	}
	// These texts describe the protocol and contain no part of the request.
	_, cause, _ := strings.Cut(err.Error(), "tls: ")
	return "TLS failed after the handshake: " + printable(cause, 100)
}

func tlsReason(err error) string {
	var host x509.HostnameError
	var unknown x509.UnknownAuthorityError
	var invalid x509.CertificateInvalidError
	var record tls.RecordHeaderError
	var op *net.OpError
	switch {
	case errors.As(err, &host) && len(host.Certificate.DNSNames)+len(host.Certificate.IPAddresses) == 0:
		return "the certificate has no subject alternative name for a host; its common name is not used"
	case errors.As(err, &host):
		return "the certificate is for another host"
	case errors.As(err, &unknown):
		return untrustedReason(err)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return "the certificate has expired or is not yet valid"
	case errors.As(err, &invalid):
		return "the certificate is invalid"
	case errors.As(err, &record):
		return "the receiver does not use TLS on this port"
	case errors.As(err, &op) && op.Op == "remote error":
		return alertReason(op.Err)
	case errors.Is(err, io.EOF), socket.Is(err, syscall.ECONNRESET):
		return "the receiver aborted the TLS handshake"
	}
	return untypedTLSReason(err)
}

// answered records what the answer's head says, which decides the outcome.
func (a *attempt) answered(head *responseHead) {
	res := &a.res
	res.Status, res.Proto = head.status, head.proto
	res.Code = codeOf(head.status)
	switch res.Code {
	case surehook.OK:
	case surehook.Redirect:
		res.Err = "responded with " + strconv.Itoa(res.Status) + leadsTo(a.req.Target, head.location) + "; redirects aren't followed, register the final URL"
	default:
		res.Err = "responded with " + strconv.Itoa(res.Status)
	}
	res.Header, res.HeaderTruncated = string(head.fields), head.fieldsTruncated
	res.ContentType, res.RetryAfter = printable(head.contentType, 128), head.retryAfter
	res.ContentEncoding = printable(head.codings, 64)
}

// leadsTo says where a redirect leads, for whoever has to register that URL: without a
// user's name and the query, which may hold secrets. Empty: to no place on the web.
func leadsTo(from *Target, location string) string {
	const most = 200
	base, err := url.Parse(from.URL())
	if err != nil || location == "" || len(location) > MaxURL {
		return ""
	}
	to, err := base.Parse(location)
	if err != nil || to.Host == "" || to.Scheme != "https" && to.Scheme != "http" {
		return ""
	}
	text := (&url.URL{Scheme: to.Scheme, Host: to.Host, Path: to.Path, RawPath: to.RawPath}).String()
	if len(text) > most {
		text = printable(text, most) + "…"
	}
	return " to " + text
}

func codeOf(status int) surehook.Code {
	switch {
	case status >= 200 && status < 300:
		return surehook.OK
	case status >= 300 && status < 400:
		return surehook.Redirect
	case status == http.StatusGone:
		return surehook.Status410
	case status == http.StatusTooManyRequests:
		return surehook.Status429
	case status >= 400 && status < 500:
		return surehook.Status4xx
	}
	return surehook.Status5xx
}

// printable makes a receiver's text safe to store and show: no control
// characters, valid UTF-8, at most limit bytes.
func printable(s string, limit int) string {
	clean := len(s) <= limit
	for i := 0; clean && i < len(s); i++ {
		clean = s[i] >= ' ' && s[i] < 0x7f
	}
	if clean {
		return s
	}
	s = strings.ToValidUTF8(strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f || r == utf8.RuneError {
			return '?'
		}
		return r
	}, s), "?")
	for len(s) > limit {
		_, n := utf8.DecodeLastRuneInString(s)
		s = s[:len(s)-n]
	}
	return s
}
