// Package pgdsn parses PostgreSQL connection strings, as URLs or keyword/value pairs.
// Its errors never quote the string. It also refuses the mistakes that move part of a
// password into the host, user or database name, which connection errors print.
package pgdsn

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/surehook/surehook/internal/core/text/parse"
)

const maxLength = 16 << 10

// ErrForm means that the text is neither a PostgreSQL URL nor keyword/value pairs.
var ErrForm = errors.New("must be a postgres:// URL or keyword/value pairs, such as host=db dbname=app")

var (
	errURL = errors.New("is not a valid URL of the form postgres://user:password@host:5432/database: check the port, and percent-encode " +
		"special characters in the password and names (% as %25, @ as %40, / as %2F, space as %20), or leave the password out and set PGPASSWORD")
	errPairs = errors.New("is not a valid list of keyword=value pairs: separate them with spaces, check the port, " +
		"and put empty values and values with spaces in single quotes, or leave the password out and set PGPASSWORD")

	urlForm   = regexp.MustCompile(`^postgres(?:ql)?://(?:[^@/]*@)?([^?]*)`)
	pairsForm = regexp.MustCompile(`^([\w.]+\s*=|$)`)
	keyword   = regexp.MustCompile(`^[\w.]+$`)
	swallowed = regexp.MustCompile(`(?i)(password|pwd)\s*=|;[\w ]+=|://`)
)

// Parse parses dsn. Values that it leaves out come from the PG* environment variables.
// An error reads as a predicate for the caller to put after the name of the setting.
func Parse(dsn string) (*pgxpool.Config, error) {
	dsn = parse.Trim(dsn)
	errSyntax := errPairs
	switch url := urlForm.FindStringSubmatch(dsn); {
	case len(dsn) > maxLength:
		return nil, fmt.Errorf("must be at most %s long", parse.FormatSize(maxLength))
	case url != nil && (strings.Contains(url[1], "@") || passwordEndsInQuery(dsn)):
		return nil, errURL
	case url != nil:
		errSyntax = errURL
	case !pairsForm.MatchString(dsn):
		return nil, ErrForm
	}
	cfg, err := pgxpool.ParseConfig(dsn)
	if err != nil {
		return nil, explain(err, errSyntax)
	}
	if misplaced(&cfg.ConnConfig.Config) {
		return nil, errSyntax
	}
	if err := applyClientKeywords(&cfg.ConnConfig.Config); err != nil {
		return nil, err
	}
	hideParametersAfterPassword(&cfg.ConnConfig.Config, dsn)
	return cfg, nil
}

// misplaced reports whether a missing quote or separator has put text in the wrong field.
func misplaced(c *pgconn.Config) bool {
	for name, value := range c.RuntimeParams {
		if !keyword.MatchString(name) || name != "options" && name != "application_name" && swallowed.MatchString(value) {
			return true
		}
	}
	return swallowed.MatchString(c.Host) || swallowed.MatchString(c.User) || swallowed.MatchString(c.Database)
}

// explain replaces the driver's error, which can quote the password, with fixed text.
func explain(err, errSyntax error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("names a certificate, key or service file that cannot be read: %w", e.Err)
	}
	if e, ok := errors.AsType[*pgconn.ParseConfigError](err); ok {
		e.ConnString = "" // search only the driver's own words
	}
	if strings.Contains(err.Error(), "failed to parse as") {
		return errSyntax
	}
	for _, name := range []string{"sslmode", "sslcertmode", "connect_timeout", "target_session_attrs", "channel_binding", "require_auth", "protocol_version", "service", "pool", "TLS"} {
		if strings.Contains(err.Error(), name) {
			return fmt.Errorf("has an invalid %s setting", name)
		}
	}
	return errSyntax
}

// RefreshPassword reads the password of a parsed address again, so that a new connection
// follows a replaced password file. It keeps the previous password if it finds none.
func RefreshPassword(cfg *pgx.ConnConfig) {
	current, err := pgconn.ParseConfig(cfg.ConnString())
	if err != nil {
		return // a file may be in the middle of its replacement
	}
	if current.User == cfg.User {
		cfg.Password = cmp.Or(current.Password, cfg.Password)
	}
}
