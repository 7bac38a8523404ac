package app

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/mail"
)

// EmailSender returns the sender that a configuration with smtp-url describes.
func EmailSender(cfg config.Config) (*mail.Sender, error) {
	roots, err := rootCAs(cfg)
	if err != nil {
		return nil, err
	}
	s := &mail.Sender{Server: *cfg.SMTP, RootCAs: roots, From: *cfg.SMTPFrom, Name: cfg.PortalName, TenantLink: cfg.EmailLink}
	brand := portalTheme(cfg)
	logo, _, err := brand.ReadLogos()
	if err != nil {
		return nil, err
	}
	s.Logo = mail.NewLogo(logo)
	s.Accent = brand.Accent
	s.OnAccent = brand.OnAccent()
	s.Greeting = cmp.Or(cfg.SMTPHelo, mail.DefaultGreeting(cfg.PublicURL))
	if cfg.PublicURL != nil && cfg.Console {
		s.OperatorLink = cfg.PublicURL.JoinPath("console", "endpoints").String()
	}
	if cfg.SMTPPasswordFile == "" {
		return s, nil
	}
	s.Server.Password, err = usertext.ReadSecret(cfg.SMTPPasswordFile)
	if err != nil {
		return nil, fmt.Errorf("smtp-password-file: %w", err)
	}
	if s.Server.Password == "" {
		return nil, fmt.Errorf("smtp-password-file: %s is empty", cfg.SMTPPasswordFile)
	}
	return s, nil
}

// startEmail must run before the engine starts, so that the first failure is noticed.
func (a *App) startEmail(ctx context.Context, cfg config.Config, e *engine.Engine, m *metrics, poll time.Duration) error {
	if cfg.SMTP == nil {
		return nil
	}
	sender, err := EmailSender(cfg)
	if err != nil {
		return err
	}
	worker := mail.Start(ctx, mail.Options{
		Sender:   sender,
		Queue:    engineparts.Of(e).Store,
		Tenants:  engineparts.Of(e).Store,
		Operator: cfg.NotifyEmail,
		Logger:   a.log,
		Observe:  func(result string) { m.emails.WithLabelValues(result).Inc() },
		Poll:     poll,
		Trigger:  a.trigger("email"),
	})
	a.emailFailure = worker.Failure
	a.workers.push("email", worker.Stop)
	return nil
}
