// Package mail tells endpoints' owners by email when deliveries fail, stop or recover.
// The stores queue the messages; this package words and sends them.
package mail

import (
	"errors"
	netmail "net/mail"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"github.com/surehook/surehook/internal/core/event/accept"
)

// Security is how a connection to an SMTP server is protected.
type Security int

// The kinds of security. The last two are only for servers on loopback.
const (
	StartTLS Security = iota
	ImplicitTLS
	StartTLSIfOffered
	Plaintext
)

// Server is an SMTP server that relays our messages.
type Server struct {
	Host               string
	Port               int
	Security           Security
	Username, Password string
}

var errServerURL = errors.New("must look like smtp://user:password@host:587 or smtps://user:password@host:465, with special characters percent-encoded")

// ParseServer reads an smtp:// or smtps:// URL. Its errors never quote the URL.
func ParseServer(raw string) (*Server, error) {
	u, err := url.Parse(raw)
	if err != nil {
		return nil, errServerURL
	}
	if u.Hostname() == "" || strings.Trim(u.Path, "/") != "" || u.Fragment != "" {
		return nil, errServerURL
	}
	s := &Server{Host: u.Hostname(), Username: u.User.Username()}
	s.Password, _ = u.User.Password()
	switch u.Scheme {
	case "smtp":
		s.Port = 587
	case "smtps":
		s.Port = 465
		s.Security = ImplicitTLS
	default:
		return nil, errServerURL
	}
	if u.Port() != "" {
		port, err := strconv.ParseUint(u.Port(), 10, 16)
		if err != nil || port == 0 {
			return nil, errors.New("must have a port from 1 to 65535")
		}
		s.Port = int(port)
	}
	if s.Security == StartTLS && isLoopback(s.Host) {
		s.Security = StartTLSIfOffered
	}
	switch {
	case u.RawQuery == "":
	case u.RawQuery != "starttls=off":
		return nil, errors.New("has an unknown parameter; only starttls=off is allowed")
	case s.Security != StartTLSIfOffered:
		return nil, errors.New("may have starttls=off only with smtp:// on loopback")
	default:
		s.Security = Plaintext
	}
	return s, nil
}

func isLoopback(host string) bool {
	if address, err := netip.ParseAddr(host); err == nil {
		return address.IsLoopback()
	}
	return strings.EqualFold(host, "localhost")
}

const maxSenderBytes = 400

// ParseSender reads an address with or without a name.
func ParseSender(text string) (*netmail.Address, error) {
	errSender := errors.New("must look like webhooks@example.com or Example <webhooks@example.com>, in at most 400 bytes")
	if len(text) > maxSenderBytes {
		return nil, errSender
	}
	from, err := netmail.ParseAddress(text)
	if err != nil {
		return nil, errSender
	}
	if !accept.Email(from.Address) {
		return nil, errSender
	}
	return from, nil
}
