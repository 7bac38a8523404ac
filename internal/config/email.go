package config

import (
	"errors"
	"strings"

	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/mail"
)

var emailOptions = []Option{
	{Name: "smtp-url", Value: "url", Secret: true, Help: "SMTP server for email about failing endpoints, as smtp://user:…@host:587 (STARTTLS, required except on loopback) or smtps://user:…@host:465",
		set: func(c *Config, v string) (err error) {
			c.SMTP, err = mail.ParseServer(v)
			return err
		}},
	{Name: "smtp-password-file", Value: "file", Help: "file containing the password of the user in smtp-url",
		set: func(c *Config, v string) error {
			c.SMTPPasswordFile = v
			return nil
		}},
	{Name: "smtp-from", Value: "address", Help: "sender of email, such as Example <webhooks@example.com>",
		set: func(c *Config, v string) (err error) {
			c.SMTPFrom, err = mail.ParseSender(v)
			return err
		}},
	{Name: "smtp-helo", Value: "host", Help: "name with which to greet the SMTP server; by default the host of public-url, or else the domain of smtp-from",
		set: func(c *Config, v string) error {
			c.SMTPHelo = v
			return mail.CheckGreeting(v)
		}},
	{Name: "notify-email", Value: "addresses", Help: "up to five addresses that get email about platform and partner endpoints",
		set: func(c *Config, v string) error {
			c.NotifyEmail = items(v)
			if accept.ContactEmails(c.NotifyEmail) != nil {
				return errors.New("must be up to five different addresses such as ops@example.com, separated by commas")
			}
			return nil
		}},
	{Name: "email-link", Value: "url", Help: "your page that email to tenants links to, such as the one that embeds the portal; {tenant_id} and {tenant_uid} are replaced",
		set: func(c *Config, v string) error {
			c.EmailLink = v
			example := strings.NewReplacer("{tenant_id}", "x", "{tenant_uid}", "x").Replace(v)
			if strings.ContainsAny(example, "{}") {
				return errors.New("may only have the placeholders {tenant_id} and {tenant_uid}")
			}
			if len(v) > 2000 {
				return errors.New("must be at most 2,000 bytes")
			}
			_, err := httpURL(example)
			return err
		}},
}

// emailProblems returns the conflicts between the settings for email.
func (c *Config) emailProblems() []Problem {
	problem := func(option, message string) []Problem {
		return []Problem{{Option: option, From: option, Message: message}}
	}
	if c.SMTP == nil {
		switch {
		case c.SMTPFrom != nil:
			return problem("smtp-url", "is required by smtp-from")
		case len(c.NotifyEmail) > 0:
			return problem("smtp-url", "is required by notify-email")
		case c.SMTPHelo != "":
			return problem("smtp-url", "is required by smtp-helo")
		case c.SMTPPasswordFile != "":
			return problem("smtp-url", "is required by smtp-password-file")
		}
		return nil
	}
	hasFile := c.SMTPPasswordFile != ""
	hasPassword := c.SMTP.Password != ""
	switch {
	case c.SMTPFrom == nil:
		return problem("smtp-from", "is required by smtp-url")
	case hasFile && hasPassword:
		return problem("smtp-password-file", "cannot be used with a password in smtp-url")
	case (c.SMTP.Username != "") != (hasFile || hasPassword):
		return problem("smtp-url", "needs both a user and a password, or neither; the password can come from smtp-password-file")
	}
	return nil
}
