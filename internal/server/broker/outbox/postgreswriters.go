package outbox

import (
	"context"
	"fmt"
	"slices"
)

// untrustedRoles lists PUBLIC, the roles that data APIs give to end users, and those that
// PostgREST's authenticator can switch to. Supabase's service_role is for servers.
// "through" is the listed role whose membership alone puts a role on the list.
const untrustedRoles = `switchable (oid, through) AS (
		SELECT oid, NULL::text COLLATE "C" FROM pg_roles WHERE rolname = 'authenticator'
		UNION
		SELECT m.roleid, nullif(m.member::regrole::text, 'authenticator') COLLATE "C" FROM switchable s JOIN pg_auth_members m ON m.member = s.oid
		WHERE m.roleid::regrole::text <> 'service_role' AND to_jsonb(m) ->> 'set_option' IS DISTINCT FROM 'false'
	), listed (oid, through) AS (
		SELECT 0::oid, NULL::text
		UNION SELECT oid, NULL FROM pg_roles WHERE rolname IN ('anon', 'anonymous', 'authenticated', 'web_anon')
		UNION SELECT oid, through FROM switchable WHERE oid::regrole::text <> 'authenticator'
	), untrusted AS (
		SELECT DISTINCT ON (oid) * FROM listed ORDER BY oid, through NULLS FIRST
	)`

// writersQuery finds the untrusted roles that have a privilege to write events. A partition has
// privileges and row security of its own.
var writersQuery = `WITH RECURSIVE ` + untrustedRoles + `, relations (oid) AS (
		SELECT to_regclass($1)::oid UNION SELECT inhrelid FROM relations JOIN pg_inherits ON inhparent = relations.oid
	)
	SELECT ` + qualifiedName + ` AS table, coalesce(quote_ident(r.rolname), 'PUBLIC') AS role, u.through,
		has_column_privilege(u.oid, c.oid, a.attnum, 'INSERT') AS inserts, has_column_privilege(u.oid, c.oid, a.attnum, 'UPDATE') AS updates,
		c.relrowsecurity AND (r.rolsuper OR r.rolbypassrls) IS NOT TRUE
			AND (c.relforcerowsecurity OR NOT pg_has_role(u.oid, c.relowner, 'USAGE')) AS secured,
		` + policiesOf(`u.oid`) + ` AS policies, r.rolsuper AS superuser, c.relowner = u.oid AS owner,
		ARRAY(SELECT DISTINCT jsonb_build_object('to', CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END,
				'by', nullif(grantor, c.relowner)::regrole::text) FROM aclexplode(c.relacl || a.attacl)
			WHERE grantee IN (0, u.oid) AND privilege_type IN ('INSERT', 'UPDATE') ORDER BY 1) AS grants,
		ARRAY(SELECT roleid::regrole::text FROM pg_auth_members WHERE member = u.oid
			AND has_column_privilege(roleid, c.oid, a.attnum, 'INSERT, UPDATE') ORDER BY 1) AS groups
	FROM relations JOIN pg_class c USING (oid) JOIN pg_attribute a ON a.attrelid = c.oid AND a.attname = 'event',
		untrusted u LEFT JOIN pg_roles r USING (oid)
	WHERE has_schema_privilege(u.oid, c.relnamespace, 'USAGE') AND has_column_privilege(u.oid, c.oid, a.attnum, 'INSERT, UPDATE')
	ORDER BY c.oid, r.rolname NULLS FIRST`

// untrustedWriter is a row of writersQuery.
type untrustedWriter struct {
	Table     string   `json:"table"`
	Role      string   `json:"role"`
	Through   string   `json:"through"`
	Inserts   bool     `json:"inserts"`
	Updates   bool     `json:"updates"`
	Secured   bool     `json:"secured"` // row security applies to the role
	Policies  policies `json:"policies"`
	Superuser bool     `json:"superuser"`
	Owner     bool     `json:"owner"`
	Grants    []grant  `json:"grants"` // to the role itself and to PUBLIC
	Groups    []string `json:"groups"` // the role is their member, and they may write
}

type grant struct {
	To string `json:"to"`
	By string `json:"by"` // empty for the table's owner
}

// revocation returns SQL that ends the grant. REVOKE silently leaves the grants that other roles have made.
func (g grant) revocation(table string) string {
	revoke := fmt.Sprintf("REVOKE ALL ON %s FROM %s", table, g.To)
	if g.By == "" {
		return revoke
	}
	return fmt.Sprintf("SET ROLE %s; %s; RESET ROLE", g.By, revoke)
}

func (w *untrustedWriter) canPublish() bool {
	if !w.Secured {
		return true
	}
	inserts := w.Inserts && !w.Policies.stop(insertClauses)
	updates := w.Updates && !w.Policies.stop(updateClauses)
	return inserts || updates
}

// remedies returns statements that take the privilege from the role. They end a membership
// instead of changing the group, to which the application may belong too.
func (w *untrustedWriter) remedies() (statements []string) {
	switch {
	case w.Through != "":
		return []string{fmt.Sprintf("REVOKE %s FROM %s", w.Role, w.Through)}
	case w.Superuser:
		return []string{fmt.Sprintf("ALTER ROLE %s NOSUPERUSER", w.Role)}
	case w.Owner:
		return []string{fmt.Sprintf("ALTER TABLE %s OWNER TO CURRENT_USER", w.Table)}
	}
	for _, g := range w.Grants {
		statements = append(statements, g.revocation(w.Table))
	}
	if slices.ContainsFunc(w.Grants, func(g grant) bool { return g.To == "PUBLIC" }) {
		return statements // every group has that privilege
	}
	for _, group := range w.Groups {
		statements = append(statements, fmt.Sprintf("REVOKE %s FROM %s", group, w.Role))
	}
	return statements
}

// checkWriters implements accessChecker.
func (c *postgresConn) checkWriters(ctx context.Context) (e exposure, err error) {
	writers, err := catalog[untrustedWriter](ctx, c, writersQuery, c.quotedTable())
	for _, w := range writers {
		if w.canPublish() {
			e.add(w.Role, w.remedies()...)
		}
	}
	return e, err
}
