package mail_test

import (
	"errors"
	"net"
	netmail "net/mail"
	"net/textproto"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/mail"
)

// refuseOnce serves one SMTP session, and gives the response to a command, or to "." after the data.
func refuseOnce(listener net.Listener, command, response string) {
	conn, err := listener.Accept()
	if err != nil {
		return
	}
	defer func() { _ = conn.Close() }()
	text := textproto.NewConn(conn)
	for reply := "220 ready"; text.PrintfLine("%s", reply) == nil; {
		line := "."
		if strings.HasPrefix(reply, "354") {
			_, err = text.ReadDotBytes()
		} else {
			line, err = text.ReadLine()
		}
		switch {
		case err != nil:
			return
		case strings.HasPrefix(line, command):
			reply = response
		case line == "DATA":
			reply = "354 go on"
		case line == "QUIT":
			reply = "221 bye"
		default:
			reply = "250 ok"
		}
	}
}

func TestOnlyARefusalOfTheRecipientOrTheContentIsFinal(t *testing.T) {
	const final, allWait, retried = "final", "all messages wait", "retried"
	for _, c := range []struct{ command, response, want string }{
		{"DATA", "550 5.4.5 Daily user sending limit exceeded.", allWait},
		{".", "550 The from address does not match a verified Sender Identity.", allWait},
		{".", "554 Message rejected: Email address is not verified.", allWait},
		{".", "554 5.2.0 STOREDRV.Submission.Exception:SubmissionQuotaExceededException", allWait},
		{".", "554 5.2.252 SendAsDenied; a@example.com not allowed to send as b@example.com", allWait},
		{"RCPT", "554 5.7.1 <ops@example.com>: Relay access denied", allWait},
		{"RCPT", "550 relay not permitted", allWait},
		{"DATA", "554 Transaction failed", retried},
		{".", "550 Account closed", retried},
		{"RCPT", "550 5.1.1 <unverified@example.com>: User unknown", final},
		{"RCPT", "552 5.2.2 Mailbox is over quota", final},
		{".", "552 5.3.4 Message size exceeds fixed limit", final},
		{".", "554 5.7.1 Rejected as spam", final},
	} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		check(t, err)
		go refuseOnce(listener, c.command, c.response)
		sender := mail.Sender{From: netmail.Address{Address: "from@example.com"},
			Server: mail.Server{Host: "127.0.0.1", Port: listener.Addr().(*net.TCPAddr).Port, Security: mail.Plaintext}}
		failure, ok := errors.AsType[*mail.Error](sender.SendTest(t.Context(), "ops@example.com"))
		check(t, listener.Close())
		if !ok || !strings.Contains(failure.Text, c.response[:3]) {
			t.Fatalf("%s gave %v, want that refusal", c.response, failure)
		}
		got := retried
		if !failure.OfMessage {
			got = allWait
		} else if failure.Permanent {
			got = final
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", failure.Text, got, c.want)
		}
	}
}
