package mail

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	netmail "net/mail"
	"net/textproto"
	"strconv"
	"strings"
	"time"

	gomail "github.com/wneessen/go-mail"

	"github.com/surehook/surehook/internal/core/text/usertext"
)

const (
	smtpTimeout   = 20 * time.Second // for connecting, and for each message
	maxErrorBytes = 400
)

// Sender words messages and hands them to an SMTP server.
type Sender struct {
	Server  Server
	RootCAs *x509.CertPool // nil: the system's
	From    netmail.Address
	Name    string // the portal's name
	// Accent is the portal's color as #rrggbb, and OnAccent that of text on it. Both may be empty.
	Accent, OnAccent string
	Logo             *Logo // nil: messages show Name instead
	// Greeting is the name in EHLO; see DefaultGreeting. If empty, it is the domain of From.
	Greeting string
	// TenantLink and OperatorLink are the pages that messages link to, if any. In
	// TenantLink, {tenant_id} and {tenant_uid} are replaced.
	TenantLink, OperatorLink string
}

// Error is a failure to send a message.
type Error struct {
	Text string
	// Permanent is set if the server responded with a 5xx code, unless it is unclear what it refused.
	Permanent bool
	// OfMessage is set if the server may have refused the recipient or the content. Otherwise,
	// the same failure awaits every message.
	OfMessage bool
}

func (e *Error) Error() string { return e.Text }

// classify describes an error of the library in one line without the password.
func (s *Sender) classify(err error) *Error {
	text := err.Error()
	if s.Server.Password != "" {
		text = strings.ReplaceAll(text, s.Server.Password, "[hidden]")
	}
	text, _, _ = strings.Cut(text, ", affected ")
	if _, notTLS := errors.AsType[tls.RecordHeaderError](err); notTLS {
		text += "; if this port uses STARTTLS, use smtp://"
	}
	text = oneLine(text)
	failure := &Error{Text: strings.ToValidUTF8(text[:min(len(text), maxErrorBytes)], "")}
	if response, ok := errors.AsType[*textproto.Error](err); ok {
		failure.Permanent = response.Code >= 500
	}
	refusal, ok := errors.AsType[*gomail.SendError](err)
	if !ok {
		return failure
	}
	failure.Permanent = refusal.ErrorCode() >= 500
	switch refusal.ErrorCode() {
	case 0, 421, 504, 530: // no response, a shutdown, an unsupported greeting, or a missing login
	default:
		failure.OfMessage = refusal.Reason != gomail.ErrSMTPMailFrom && refusal.Reason != gomail.ErrConnCheck
	}
	if failure.OfMessage {
		failure.attribute(refusal, text)
	}
	if strings.Contains(text, "Helo command") {
		failure.Text += "; set smtp-helo to a name that the server accepts"
	}
	return failure
}

func (s *Sender) senderDomain() string {
	return s.From.Address[strings.LastIndexByte(s.From.Address, '@')+1:]
}

// loginMechanisms lists the mechanisms in order of preference. Without TLS, the library
// sends a password to only three spellings of loopback, unless it is told otherwise.
func (s *Sender) loginMechanisms() []gomail.SMTPAuthType {
	if isLoopback(s.Server.Host) {
		return []gomail.SMTPAuthType{gomail.SMTPAuthPlainNoEnc, gomail.SMTPAuthLoginNoEnc, gomail.SMTPAuthSCRAMSHA256, gomail.SMTPAuthCramMD5}
	}
	return []gomail.SMTPAuthType{gomail.SMTPAuthPlain, gomail.SMTPAuthLogin, gomail.SMTPAuthSCRAMSHA256, gomail.SMTPAuthCramMD5}
}

func oneLine(text string) string {
	return strings.Join(strings.Fields(usertext.Escape(text, func(rune) string { return " " })), " ")
}

// session is one connection, which is opened for the first message.
type session struct {
	*Sender
	client *gomail.Client
	hangUp func()
}

func (s *session) open(ctx context.Context) error {
	config := &tls.Config{ServerName: s.Server.Host, RootCAs: s.RootCAs, MinVersion: tls.VersionTLS12}
	// The library neither closes a connection after a failed handshake nor cancels a command.
	// Its address for an IPv6 host also lacks the brackets.
	address := net.JoinHostPort(s.Server.Host, strconv.Itoa(s.Server.Port))
	dial := func(dialCtx context.Context, network, _ string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(dialCtx, network, address)
		if err != nil {
			return nil, err
		}
		stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
		s.hangUp = func() {
			stop()
			_ = conn.Close() // closed already after QUIT
		}
		if s.Server.Security == ImplicitTLS {
			return tls.Client(conn, config), nil
		}
		return conn, nil
	}
	policy := map[Security]gomail.TLSPolicy{
		StartTLS: gomail.TLSMandatory, StartTLSIfOffered: gomail.TLSOpportunistic, ImplicitTLS: gomail.NoTLS, Plaintext: gomail.NoTLS,
	}[s.Server.Security]
	options := []gomail.Option{
		gomail.WithPort(s.Server.Port), gomail.WithTLSPolicy(policy), gomail.WithTLSConfig(config),
		gomail.WithTimeout(smtpTimeout), gomail.WithDialContextFunc(dial), gomail.WithoutSMTPUTF8(),
		gomail.WithHELO(cmp.Or(s.Greeting, s.senderDomain())),
	}
	if s.Server.Username != "" {
		options = append(options, gomail.WithUsername(s.Server.Username), gomail.WithPassword(s.Server.Password),
			gomail.WithOpportunisticSMTPAuth(s.loginMechanisms()...))
	}
	client, err := gomail.NewClient(s.Server.Host, options...)
	if err != nil {
		return err
	}
	if err := client.DialWithContext(ctx); err != nil {
		return err
	}
	s.client = client
	return nil
}

func (s *session) close() {
	if s.client != nil {
		_ = s.client.Close() // its messages are accepted
		s.client = nil
	}
	if s.hangUp != nil {
		s.hangUp()
		s.hangUp = nil
	}
}

// send returns nil once the server has accepted a message. The same id gives the same
// Message-ID, so that mail clients can drop a repeat.
func (s *session) send(ctx context.Context, id, to string, c content) *Error {
	msg := gomail.NewMsg(gomail.WithNoDefaultUserAgent())
	msg.FromMailAddress(&s.From)
	if err := msg.To(to); err != nil {
		return &Error{Text: "the recipient is not an email address", Permanent: true, OfMessage: true}
	}
	msg.SetMessageIDWithValue(id + "@" + s.senderDomain())
	msg.Subject(c.subject)
	if !c.date.IsZero() {
		msg.SetDateWithValue(c.date)
	}
	msg.SetGenHeader("Auto-Submitted", "auto-generated")
	msg.SetBodyString(gomail.TypeTextPlain, c.text)
	msg.AddAlternativeString(gomail.TypeTextHTML, c.html)
	if s.Logo != nil {
		msg.EmbedReadSeeker(s.Logo.ContentID(), bytes.NewReader(s.Logo.data))
	}
	if s.client == nil {
		if err := s.open(ctx); err != nil {
			s.close()
			return s.classify(fmt.Errorf("connecting to the SMTP server: %w", err))
		}
	}
	err := s.client.Send(msg)
	if err == nil {
		return nil
	}
	s.close()
	if msg.IsDelivered() { // only the reset after it failed
		return nil
	}
	return s.classify(err)
}
