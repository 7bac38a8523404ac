// Package recorded reads a request that was received against a custom profile: it recovers
// the values of the placeholders, verifies the signatures, and lists the differences from the
// request that package wire builds.
//
// No result contains a secret, a signature or the value of an endpoint's header, and those
// are compared in constant time.
package recorded

import (
	"crypto/sha256"
	"crypto/subtle"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Limits of a comparison.
const (
	MaxBody        = 2 << 20  // bytes of one request's body
	MaxHeaders     = 200      // of one request
	MaxHeaderBytes = 64 << 10 // of one request's header names and values
	MaxTarget      = 8 << 10  // bytes of one request's path and query
	MaxHost        = 300      // bytes
	MaxMethod      = 32       // bytes
	MaxRequests    = 1000     // in one call of the API
)

// Request is a request as a listener received it.
type Request struct {
	Time   time.Time // of its arrival
	Method string
	Host   string      // empty if it is unknown
	Target string      // the path and the query, as in the request line
	Header http.Header // with canonical names
	Body   []byte
}

// URLs returns the URLs that the sender may have used, which a request does not state exactly.
func (r *Request) URLs() (urls []string) {
	if r.Host == "" {
		return nil
	}
	for _, scheme := range []string{"https://", "http://"} {
		urls = append(urls, scheme+r.Host+r.Target)
		if r.Target == "/" {
			urls = append(urls, scheme+r.Host)
		}
	}
	return urls
}

// Address is a URL without the differences that do not change where a request goes.
type Address struct{ Host, Target string }

// Address returns where a request went.
func (r *Request) Address() Address { return newAddress(r.Host, r.Target) }

// AddressOf returns the address of an endpoint's URL.
func AddressOf(endpointURL string) Address {
	return newAddress(splitURL(endpointURL))
}

func splitURL(endpointURL string) (host, target string) {
	_, rest, _ := strings.Cut(endpointURL, "://")
	end := strings.IndexAny(rest, "/?")
	switch {
	case end < 0:
		return rest, "/"
	case rest[end] == '?':
		return rest[:end], "/" + rest[end:]
	}
	return rest[:end], rest[end:]
}

func newAddress(host, target string) Address {
	host = strings.TrimSuffix(strings.TrimSuffix(host, ":443"), ":80")
	if decoded, err := url.PathUnescape(target); err == nil {
		target = decoded
	}
	return Address{Host: strings.ToLower(host), Target: target}
}

// Kind classifies a Difference.
type Kind string

// The kinds of differences.
const (
	NoEndpoint    Kind = "endpoint" // nothing could be compared
	OtherMethod   Kind = "method"
	OtherPath     Kind = "path"
	OtherBody     Kind = "body"
	MissingHeader Kind = "missing_header" // only Surehook sends it
	ExtraHeader   Kind = "extra_header"   // only the recorded request has it
	OtherHeader   Kind = "different_header"
	NoMatch       Kind = "signature" // also a header with the secret
	WrongForm     Kind = "wrong_form"
	Contradiction Kind = "contradiction"
)

// Difference is one way in which a request is not as the profile describes it. Message and
// Hint have no value of a single request, so repeated differences can be grouped by them.
type Difference struct {
	Kind     Kind
	Header   string
	Message  string
	Hint     string
	Recorded string // empty if it may be a credential
	Expected string // likewise
}

// equal compares in constant time, and does not reveal the lengths either.
func equal(a, b string) bool {
	x := sha256.Sum256([]byte(a))
	y := sha256.Sum256([]byte(b))
	return subtle.ConstantTimeCompare(x[:], y[:]) == 1
}
