package outbox

import (
	"context"
	"fmt"
	"slices"
)

// dataAPIRoles are the names that data APIs give to the roles of end users.
const dataAPIRoles = `'anon', 'anonymous', 'authenticated', 'web_anon'`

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
		UNION SELECT oid, NULL FROM pg_roles WHERE rolname IN (` + dataAPIRoles + `)
		UNION SELECT oid, through FROM switchable WHERE oid::regrole::text <> 'authenticator'
	), untrusted AS (
		SELECT DISTINCT ON (oid) * FROM listed ORDER BY oid, through NULLS FIRST
	)`

// exposureQuery finds the untrusted roles that have a privilege on the table. A partition has
// privileges and row security of its own.
var exposureQuery = `WITH RECURSIVE ` + untrustedRoles + `, relations (oid) AS (
		SELECT to_regclass($1)::oid UNION SELECT inhrelid FROM relations JOIN pg_inherits ON inhparent = relations.oid
	)
	SELECT ` + qualifiedName + ` AS table, coalesce(quote_ident(r.rolname), 'PUBLIC') AS role, u.through,
		has_column_privilege(u.oid, c.oid, a.attnum, 'INSERT') AS inserts, has_column_privilege(u.oid, c.oid, a.attnum, 'UPDATE') AS updates,
		has_column_privilege(u.oid, c.oid, a.attnum, 'SELECT') AS selects, has_any_column_privilege(u.oid, c.oid, 'UPDATE') AS marks,
		has_table_privilege(u.oid, c.oid, 'DELETE') AS deletes, has_table_privilege(u.oid, c.oid, 'TRUNCATE') AS truncates,
		c.relrowsecurity AND (r.rolsuper OR r.rolbypassrls) IS NOT TRUE
			AND (c.relforcerowsecurity OR NOT pg_has_role(u.oid, c.relowner, 'USAGE')) AS secured,
		` + policiesOf(`u.oid`) + ` AS policies, r.rolsuper AS superuser, c.relowner = u.oid AS owner,
		ARRAY(SELECT DISTINCT jsonb_build_object('to', CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END,
				'by', nullif(grantor, c.relowner)::regrole::text) FROM pg_attribute, aclexplode(c.relacl || attacl)
			WHERE attrelid = c.oid AND grantee IN (0, u.oid) ORDER BY 1) AS grants,
		ARRAY(SELECT roleid::regrole::text FROM pg_auth_members WHERE member = u.oid AND ` + hasPrivilege(`roleid`) + ` ORDER BY 1) AS groups
	FROM relations JOIN pg_class c USING (oid) JOIN pg_attribute a ON a.attrelid = c.oid AND a.attname = 'event',
		untrusted u LEFT JOIN pg_roles r USING (oid)
	WHERE has_schema_privilege(u.oid, c.relnamespace, 'USAGE') AND ` + hasPrivilege(`u.oid`) + `
	ORDER BY c.oid, r.rolname NULLS FIRST`

// suspicionQuery has a row whenever exposureQuery has one. It runs for each batch, in a fifth of the time.
var suspicionQuery = `SELECT FROM pg_class c WHERE c.oid = to_regclass($1) AND (c.relhassubclass OR ` + hasPrivilege(`0::oid`) + `
	OR EXISTS (SELECT FROM pg_roles r WHERE r.rolname <> 'service_role'
		AND (r.rolname IN (` + dataAPIRoles + `) OR pg_has_role(to_regrole('authenticator'), r.oid, 'MEMBER')) AND ` + hasPrivilege(`r.oid`) + `))`

// hasPrivilege is SQL for whether a role may read or change any part of the relation c.
func hasPrivilege(role string) string {
	return fmt.Sprintf(`(has_any_column_privilege(%[1]s, c.oid, 'SELECT, INSERT, UPDATE') OR has_table_privilege(%[1]s, c.oid, 'DELETE, TRUNCATE'))`, role)
}

// untrustedRole is a row of exposureQuery.
type untrustedRole struct {
	Table     string   `json:"table"`
	Role      string   `json:"role"`
	Through   string   `json:"through"`
	Inserts   bool     `json:"inserts"`
	Updates   bool     `json:"updates"`
	Selects   bool     `json:"selects"`
	Marks     bool     `json:"marks"` // it may update some column, such as error, which holds a row back
	Deletes   bool     `json:"deletes"`
	Truncates bool     `json:"truncates"`
	Secured   bool     `json:"secured"` // row security applies to the role
	Policies  policies `json:"policies"`
	Superuser bool     `json:"superuser"`
	Owner     bool     `json:"owner"`
	Grants    []grant  `json:"grants"` // to the role itself and to PUBLIC
	Groups    []string `json:"groups"` // the role is their member, and they have a privilege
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

// can reports whether row security lets the role use a privilege.
func (w *untrustedRole) can(privileged bool, clauses []policyClause) bool {
	return privileged && (!w.Secured || !w.Policies.stop(clauses))
}

func (w *untrustedRole) canPublish() bool {
	return w.can(w.Inserts, insertClauses) || w.can(w.Updates, updateClauses)
}

func (w *untrustedRole) canReadOrRemove() bool {
	// Row security does not apply to TRUNCATE, but it closes a table to a data API, which has no such request.
	truncates := w.Truncates && (!w.Secured || w.Role == "PUBLIC")
	return truncates || w.can(w.Selects, selectClauses) || w.can(w.Deletes, deleteClauses) || w.can(w.Marks, updateClauses)
}

// remedies returns statements that take the privilege from the role. They end a membership
// instead of changing the group, to which the application may belong too.
func (w *untrustedRole) remedies() (statements []string) {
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

// exposure implements accessChecker.
func (c *postgresConn) exposure(ctx context.Context) (e exposure, err error) {
	if suspicious, err := catalog[struct{}](ctx, c, suspicionQuery, c.quotedTable()); len(suspicious) == 0 {
		return e, err
	}
	roles, err := catalog[untrustedRole](ctx, c, exposureQuery, c.quotedTable())
	for _, r := range roles {
		switch {
		case r.canPublish():
			e.writers.add(r.Role, r.remedies()...)
		case r.canReadOrRemove():
			e.others.add(r.Role, r.remedies()...)
		}
	}
	return e, err
}
