package outbox

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/surehook/surehook/internal/source"
)

// policiesTrustedFor bounds how long a changed policy can hide rows unnoticed.
const policiesTrustedFor = 10 * time.Second

// refusedStatement is an error that the server has reported, without the driver's decoration.
type refusedStatement struct{ *pgconn.PgError }

func (e refusedStatement) Error() string { return e.Message }

func (e refusedStatement) byRowSecurity() bool { return e.Routine == "check_enable_rls" }

// access runs a statement with the table's row security taken into account. The setting row_security
// stays off, so that a statement fails instead of missing rows, unless the policies have recently been
// shown to hide nothing from this role.
func (c *postgresConn) access(ctx context.Context, statement func() error) error {
	if c.throughPolicies && time.Since(c.policiesReadAt) > policiesTrustedFor {
		if err := c.checkReader(ctx); err != nil {
			return err
		}
	}
	err := statement()
	refused, ok := errors.AsType[refusedStatement](err)
	if !ok {
		return err
	}
	if !refused.byRowSecurity() {
		return c.explainUsage(ctx, refused, err)
	}
	if err := c.checkReader(ctx); err != nil {
		return err
	}
	return statement()
}

// catalog decodes the rows of a query that returns one JSON object in each. A role that may
// not read the catalog gets no rows, because the reader does not depend on that privilege.
func catalog[T any](ctx context.Context, c *postgresConn, sql string, args ...string) (rows []T, err error) {
	var invalid error
	_, err = c.run(ctx, `SELECT to_json(result) FROM (`+sql+`) result`, args, 0, func(values [][]byte) {
		var row T
		invalid = errors.Join(invalid, json.Unmarshal(values[0], &row))
		rows = append(rows, row)
	})
	if refused, ok := errors.AsType[refusedStatement](err); ok && refused.Code == "42501" {
		return nil, nil
	}
	return rows, errors.Join(err, invalid)
}

// quotedTable avoids the variable postgres, whose initialization depends on this code.
func (c *postgresConn) quotedTable() string { return (&dialect{quote: `"`}).quoteTable(c.cfg.Table) }

// qualifiedName is the name of the relation c for a remedy, which may run with another search path.
const qualifiedName = `format('%s.%I', c.relnamespace::regnamespace, c.relname)`

var readerPoliciesQuery = `SELECT ` + qualifiedName + ` AS table, quote_ident(current_user) AS role, ` + policiesOf(`r.oid`) + ` AS policies,
		ARRAY(SELECT polname FROM pg_policy WHERE polrelid = c.oid) AS taken
	FROM pg_class c, pg_roles r WHERE c.oid = to_regclass($1) AND r.rolname = current_user AND row_security_active(c.oid)`

// readerPolicies describes a table whose row security applies to the source's role.
type readerPolicies struct {
	Table    string   `json:"table"`
	Role     string   `json:"role"`
	Policies policies `json:"policies"`
	Taken    []string `json:"taken"` // the names of all policies of the table
}

// checkReader implements accessChecker.
func (c *postgresConn) checkReader(ctx context.Context) error {
	c.throughPolicies = false
	found, err := catalog[readerPolicies](ctx, c, readerPoliciesQuery, c.quotedTable())
	if err != nil || len(found) == 0 {
		return err
	}
	if remedies := found[0].remedies(); len(remedies) > 0 {
		return source.WithReason(source.ReasonPermission, fmt.Errorf(
			"row security might hide rows from the role %s; %s, or give the role BYPASSRLS", found[0].Role, strings.Join(remedies, ", and ")))
	}
	c.throughPolicies = true
	c.policiesReadAt = time.Now()
	return nil
}

// remedies returns nothing if the policies hide no row.
func (r *readerPolicies) remedies() (remedies []string) {
	if !r.Policies.permitEveryRow() {
		name := "surehook_reader"
		for n := 2; slices.Contains(r.Taken, name); n++ {
			name = fmt.Sprint("surehook_reader_", n)
		}
		remedies = append(remedies, fmt.Sprintf("run CREATE POLICY %s ON %s TO %s USING (true) WITH CHECK (true)", name, r.Table, r.Role))
	}
	for _, name := range r.Policies.restrictingReader() {
		remedies = append(remedies, fmt.Sprintf("limit the restrictive policy %[1]s to the other roles with ALTER POLICY %[1]s ON %[2]s TO those roles", name, r.Table))
	}
	return remedies
}

// unusableSchemaQuery finds the table $1 in a schema that the role may not use: in $2, or else on the search path.
const unusableSchemaQuery = `SELECT quote_ident(n.nspname) AS schema, quote_ident(current_user) AS role
	FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace,
		regexp_matches(CASE $2::text WHEN '' THEN current_setting('search_path') ELSE quote_ident($2::text) END, '"((?:[^"]|"")*)"|([^,[:space:]]+)', 'g')
			WITH ORDINALITY AS path (name, place)
	WHERE c.relname = $1 AND NOT has_schema_privilege(n.oid, 'USAGE')
		AND n.nspname = replace(coalesce(replace(path.name[1], '""', '"'), lower(path.name[2])), '$user', current_user)
	ORDER BY path.place LIMIT 1`

type unusableSchema struct {
	Schema string `json:"schema"`
	Role   string `json:"role"`
}

// explainUsage replaces err if its cause is a missing USAGE. PostgreSQL skips such a schema on
// the search path, and then reports that the table does not exist.
func (c *postgresConn) explainUsage(ctx context.Context, refused refusedStatement, err error) error {
	if !slices.Contains([]string{"42P01", "42501"}, refused.Code) {
		return err
	}
	found, _ := catalog[unusableSchema](ctx, c, unusableSchemaQuery, c.cfg.Table.Name, c.cfg.Table.Schema) // err is the failure to report
	if len(found) == 0 {
		return err
	}
	return source.WithReason(source.ReasonPermission, fmt.Errorf(
		"the role %[2]s may not use the table's schema; run GRANT USAGE ON SCHEMA %[1]s TO %[2]s", found[0].Schema, found[0].Role))
}
