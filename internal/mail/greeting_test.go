package mail_test

import (
	"errors"
	"runtime"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/mail"
)

func TestTheGreetingIsAFullName(t *testing.T) {
	server := startSMTP(t, "plain")
	send := func(to, setting string) error {
		sender, err := app.EmailSender(load(t, strings.Fields("SUREHOOK_SMTP_URL=smtp://"+login+"@"+server.addr+" "+setting)...))
		check(t, err)
		return sender.SendTest(t.Context(), to)
	}
	for to, c := range map[string]struct{ setting, want string }{
		"sender@example.com":  {"", "example.com"},
		"public@example.com":  {"SUREHOOK_PUBLIC_URL=https://hooks.example.org:8443/base", "hooks.example.org"},
		"bare@example.com":    {"SUREHOOK_PUBLIC_URL=http://localhost:8080", "example.com"},
		"address@example.com": {"SUREHOOK_PUBLIC_URL=http://127.0.0.1:8080", "example.com"},
		"setting@example.com": {"SUREHOOK_PUBLIC_URL=https://hooks.example.org SUREHOOK_SMTP_HELO=out.example.net", "out.example.net"},
	} {
		check(t, send(to, c.setting))
		if got := server.await(t, to, 1).Greeting; got != c.want {
			t.Errorf("with %q, the greeting is %s, want %s", c.setting, got, c.want)
		}
	}
	// These refusals arrive in response to the recipient, and must not cost the message.
	for setting, want := range map[string]string{"SUREHOOK_SMTP_HELO=container": "set smtp-helo", "SUREHOOK_SMTP_HELO=blocked.example.com": "Client host rejected"} {
		failure, _ := errors.AsType[*mail.Error](send("ops@example.com", setting))
		if failure == nil || failure.OfMessage || !strings.Contains(failure.Text, want) {
			t.Errorf("with %s: %#v", setting, failure)
		}
	}
}

func TestGreetingsAreChecked(t *testing.T) {
	for name, valid := range map[string]bool{
		"mail": true, "Out-1.example.com": true, "[192.0.2.1]": true, "[IPv6:2001:db8::1]": true,
		"": false, "192.0.2.1": false, "[2001:db8::1]": false, "[IPv6:192.0.2.1]": false, "[[192.0.2.1]]": false,
		"a b": false, "a.example\r\nRSET": false, "a..b": false, "bücher.example": false, strings.Repeat("a.", 127) + "a": false,
	} {
		if err := mail.CheckGreeting(name); (err == nil) != valid {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func TestLoginWorksAtEveryLoopbackAddress(t *testing.T) {
	for _, host := range []string{"127.0.0.2", "::1"} {
		t.Run(host, func(t *testing.T) {
			if host == "127.0.0.2" && runtime.GOOS != "linux" {
				t.Skip("needs all of 127.0.0.0/8 on the loopback interface, as on Linux")
			}
			server := startSMTPAt(t, "plain", host)
			sender, err := app.EmailSender(load(t, "SUREHOOK_SMTP_URL=smtp://"+login+"@"+server.addr))
			check(t, err)
			check(t, sender.SendTest(t.Context(), "ops@example.com"))
			server.await(t, "ops@example.com", 1)
		})
	}
}
