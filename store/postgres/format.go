package postgres

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
)

// Data formats. A format is written only after every node can read it.
const (
	formatSealedCredentials = 1
	formatReceiverSettings  = formatSealedCredentials // introduced by the same release
	formatProviderOptions   = 2                       // oauth2.resource and tls.max_version

	nodeFormat = formatProviderOptions // the newest that this release reads
)

// usesFormat reports whether a format is in use. The result holds until tx ends.
func (s *Store) usesFormat(ctx context.Context, tx pgx.Tx, format int) (inUse bool, err error) {
	err = tx.QueryRow(ctx, s.q(`SELECT value >= $1 FROM surehook.counters WHERE name = 'format' FOR SHARE`), format).Scan(&inUse)
	return inUse, err
}

// adoptFormat starts using a format unless an older node is still registered, and
// reports whether the format is in use. Older nodes cannot register afterwards.
func (s *Store) adoptFormat(ctx context.Context, format int) (inUse bool, err error) {
	err = s.change(ctx, func(ctx context.Context, tx pgx.Tx) error {
		inUse, err = s.adoptFormatIn(ctx, tx, format)
		return err
	})
	return inUse, err
}

func (s *Store) adoptFormatIn(ctx context.Context, tx pgx.Tx, format int) (inUse bool, err error) {
	// Lock first, so that the next statement sees a node that is registering now.
	if _, err := tx.Exec(ctx, s.q(`SELECT FROM surehook.counters WHERE name = 'format' AND value < $1 FOR UPDATE`), format); err != nil {
		return false, err
	}
	if _, err := tx.Exec(ctx, s.q(`UPDATE surehook.counters SET value = $1 WHERE name = 'format' AND value < $1
		AND NOT EXISTS (SELECT FROM surehook.nodes WHERE format < $1)`), format); err != nil {
		return false, err
	}
	return s.usesFormat(ctx, tx, format)
}

// requireFormat refuses an endpoint with a setting that a registered node would ignore.
func (s *Store) requireFormat(ctx context.Context, tx pgx.Tx, e *surehook.Endpoint) error {
	setting, format := providerOption(e.Credentials), formatProviderOptions
	if setting == "" {
		setting = receiverSetting(e)
		format = formatReceiverSettings
	}
	if setting == "" {
		return nil
	}
	if inUse, err := s.adoptFormatIn(ctx, tx, format); err != nil || inUse {
		return err
	}
	return surehook.Errorf(surehook.Conflict, "%s cannot be used while a node of an older release is registered; upgrade or stop that node first", setting)
}

// providerOption names the first setting of c that needs formatProviderOptions, if any.
func providerOption(c surehook.Credentials) string {
	switch {
	case c.OAuth2 != nil && c.OAuth2.Resource != "":
		return "oauth2.resource"
	case c.TLS != nil && c.TLS.MaxVersion == "1.2":
		return "tls.max_version"
	}
	return ""
}

// receiverSetting names the first setting of e that needs formatReceiverSettings, if any.
func receiverSetting(e *surehook.Endpoint) string {
	switch {
	case e.Profile == "svix":
		return "the svix profile"
	case e.Filter != "":
		return "filter"
	case e.Transform != "":
		return "transform"
	case len(e.SuccessStatuses) > 0:
		return "success_statuses"
	case e.Credentials.OAuth2 != nil:
		return "oauth2"
	case e.Credentials.BasicAuth != nil:
		return "basic_auth"
	case e.Credentials.TLS != nil:
		return "tls"
	case e.Credentials.SecondarySignature != nil:
		return "secondary_signature"
	case slices.ContainsFunc(e.EventTypes, surehook.IsOperational):
		return "operational events"
	}
	return ""
}
