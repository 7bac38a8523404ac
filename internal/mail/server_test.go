package mail_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/mail"
)

func TestServerURLs(t *testing.T) {
	for raw, want := range map[string]mail.Server{
		"smtp://mail.example.com":          {Host: "mail.example.com", Port: 587, Security: mail.StartTLS},
		"SMTPS://a%40b:p%2F@example.com/":  {Host: "example.com", Port: 465, Security: mail.ImplicitTLS, Username: "a@b", Password: "p/"},
		"smtp://localhost.example.com:25":  {Host: "localhost.example.com", Port: 25, Security: mail.StartTLS},
		"smtp://[::1]:25":                  {Host: "::1", Port: 25, Security: mail.StartTLSIfOffered},
		"smtp://localhost:25?starttls=off": {Host: "localhost", Port: 25, Security: mail.Plaintext},
	} {
		if got, err := mail.ParseServer(raw); err != nil || *got != want {
			t.Errorf("%s: %+v, %v", raw, got, err)
		}
	}
	for _, raw := range []string{
		"host:25", "http://u:secret@host", "smtp://u:secret@", "smtp://u:secret/x@host", "smtp://u:secret@host:0", "smtp://u:secret@host:65536",
		"smtp://u:secret@host?starttls=off", "smtps://u:secret@localhost?starttls=off", "smtp://u:secret@localhost?x=1", "smtp://u:secret#@host",
	} {
		if _, err := mail.ParseServer(raw); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", raw, err)
		}
	}
}

func TestIncompleteSettingsAreRefused(t *testing.T) {
	const from = " SUREHOOK_SMTP_FROM=a@example.com"
	for environ, want := range map[string]string{
		"SUREHOOK_SMTP_URL=smtp://host":                                          "smtp-from: is required",
		"SUREHOOK_NOTIFY_EMAIL=a@example.com":                                    "smtp-url: is required",
		"SUREHOOK_SMTP_URL=smtp://u@host" + from:                                 "both a user and a password",
		"SUREHOOK_SMTP_URL=smtp://u:p@host SUREHOOK_SMTP_PASSWORD_FILE=f" + from: "cannot be used with a password",
		"SUREHOOK_SMTP_URL=smtp://host SUREHOOK_NOTIFY_EMAIL=ops" + from:         "five different addresses",
		"SUREHOOK_EMAIL_LINK=https://example.com/{tenant}":                       "placeholders",
	} {
		if _, err := config.Load(config.Source{Environ: strings.Fields(environ)}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", environ, err)
		}
	}
}

func load(t *testing.T, environ ...string) config.Config {
	cfg, err := config.Load(config.Source{Environ: append(environ, "SUREHOOK_SMTP_FROM=Hooks <hooks@example.com>")})
	check(t, err)
	return cfg
}

func TestSendingNeedsATrustedServerAndTheRightPassword(t *testing.T) {
	for mode, scheme := range map[string]string{"starttls": "smtp", "implicit": "smtps", "plain": "smtp"} {
		t.Run(mode, func(t *testing.T) {
			server := startSMTP(t, mode)
			sender, err := app.EmailSender(load(t, "SUREHOOK_SMTP_URL="+scheme+"://"+login+"@"+server.addr, "SUREHOOK_CA_FILE="+server.certificate))
			check(t, err)
			check(t, sender.SendTest(t.Context(), "ops@example.com"))
			if got := server.await(t, "ops@example.com", 1); got.Subject != "[Webhooks] Test message" {
				t.Errorf("%+v", got)
			}
			fails := func(s mail.Sender, text string, permanent bool) {
				t.Helper()
				failure, _ := errors.AsType[*mail.Error](s.SendTest(t.Context(), "ops@example.com"))
				if failure == nil || !strings.Contains(failure.Text, text) || failure.Permanent != permanent || failure.OfMessage {
					t.Errorf("got %#v, want %s", failure, text)
				}
			}
			changed := *sender
			changed.Server.Password = "wrong"
			fails(changed, "535", true)
			changed = *sender
			if mode == "plain" {
				changed.Server.Security = mail.StartTLS // as for any host but loopback
				fails(changed, "STARTTLS", false)
				return
			}
			changed.RootCAs = nil
			fails(changed, "certificate", false)
		})
	}
}
