package outbox

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/surehook/surehook/internal/source"
)

// check is a mistake in the setup, and its remedy.
type check struct {
	when    string // an SQL condition
	text    string
	warning bool // the table can be read nevertheless
}

const (
	idRemedy    = `the column id of {name} is not an integer; create the table with the SQL from "surehook outbox schema"`
	keyRemedy   = `the column id of {name} must be its primary key`
	errorRemedy = `the column error of {name} must allow NULL and 500 characters, and have no default; see "surehook outbox schema"`
	indexRemedy = `{name} lacks its index of waiting rows, so each poll reads all refused rows; add the index from "surehook outbox schema"`
)

func missingDatabase(cause error) error {
	return source.WithReason(source.ReasonNotFound, fmt.Errorf("%w; correct the database in the source's URL", cause))
}

func missingColumn(o *source.OutboxTable, cause error) error {
	return source.WithReason(source.ReasonNotFound, fmt.Errorf(`%w; the table needs the columns that "surehook outbox schema %s" prints`, cause, o.Database))
}

func missingTable(o *source.OutboxTable, cause error) error {
	return source.WithReason(source.ReasonNotFound, fmt.Errorf(
		`%w; add the SQL from "surehook outbox schema %s" to the application's migrations, or correct the source's URL or table`, cause, o.Database))
}

// accessChecker is a connection to a database that has roles.
type accessChecker interface {
	// checkReader returns an error if rows might be hidden from the source's role.
	checkReader(ctx context.Context) error
	// exposure finds the access of untrusted roles.
	exposure(ctx context.Context) (exposure, error)
}

// checkAccess returns an error if the source's role has too little access, or an untrusted role has too much.
func (t *table) checkAccess(ctx context.Context) error {
	checker, ok := t.conn.(accessChecker)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	if err := checker.checkReader(ctx); err != nil {
		return t.accessCheckFailed(ctx, err)
	}
	return t.checkExposure(ctx)
}

func (t *table) accessCheckFailed(ctx context.Context, err error) error {
	return fmt.Errorf("checking access to the table %s: %w", t.cfg.Table, explainTimeout(ctx, err))
}

// verify returns an error unless rows can be read, deleted and marked safely. Otherwise it
// returns the warnings about the setup. It reads and changes no row.
func (t *table) verify(ctx context.Context) (warnings []string, err error) {
	// This comes first, so that a table with row security causes no error in the server's log.
	if err := t.checkAccess(ctx); err != nil {
		return nil, err
	}
	if err := t.query(ctx, `SELECT id, event, created_at, error FROM `+t.name+` WHERE 1 = 0`, func([][]byte) {}); err != nil {
		return nil, err
	}
	if warnings, err = t.runChecks(ctx); err != nil {
		return nil, err
	}
	for _, probe := range []string{fmt.Sprintf(t.deleteByID, t.name), fmt.Sprintf(t.updateByID, t.name) + ` SET error = NULL`} {
		if _, err := t.change(ctx, probe+` WHERE 1 = 0`); err != nil {
			return nil, err
		}
	}
	return warnings, nil
}

// chooseIndex makes the polls use the index of waiting rows, if the planner needs a hint.
func (t *table) chooseIndex(ctx context.Context) error {
	if t.findIndex == "" {
		return nil
	}
	t.indexed = t.name
	return t.query(ctx, t.expand(t.findIndex), func(values [][]byte) {
		t.indexed = t.name + ` FORCE INDEX (` + t.quoteName(string(values[0])) + `)`
	})
}

func (t *table) runChecks(ctx context.Context) (warnings []string, err error) {
	conditions := make([]string, len(t.checks))
	for i, c := range t.checks {
		conditions[i] = `CASE WHEN ` + c.when + ` THEN 1 ELSE 0 END`
	}
	var failures []string
	err = t.query(ctx, `SELECT `+t.expand(strings.Join(conditions, ", ")), func(values [][]byte) {
		for i, c := range t.checks {
			switch {
			case string(values[i]) != "1":
			case c.warning:
				warnings = append(warnings, t.expand(c.text))
			default:
				failures = append(failures, t.expand(c.text))
			}
		}
	})
	if len(failures) > 0 {
		return nil, source.WithReason(source.ReasonSetup, errors.New(strings.Join(failures, ". Also, ")))
	}
	if err != nil {
		return nil, err
	}
	return warnings, t.chooseIndex(ctx)
}

// identity tells the table from any other. It can change when its server restarts.
func (t *table) identity(ctx context.Context) (identity string, err error) {
	host := ""
	if t.cfg.Database == source.SQLite {
		host, _ = os.Hostname() // another host has another file at that path
	}
	err = t.query(ctx, t.expand(t.identify), func(values [][]byte) { identity = fmt.Sprintf("%q %q", host, values) })
	return identity, err
}

// expand fills in the table's names, which source.ParseTable has made safe for a literal.
func (t *table) expand(text string) string {
	return strings.NewReplacer("{table}", t.name, "{name}", t.cfg.Table.Name, "{schema}", t.cfg.Table.Schema).Replace(text)
}
