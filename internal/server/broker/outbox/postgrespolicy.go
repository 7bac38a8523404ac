package outbox

import "slices"

// The commands of a policy, as in pg_policy.
const (
	forSelect = "r"
	forInsert = "a"
	forUpdate = "w"
	forDelete = "d"
	forAll    = "*"
)

// policiesOf is SQL for the policies of the relation c that apply to a role. The OID 0 is PUBLIC.
func policiesOf(role string) string {
	return `(SELECT json_agg(json_build_object('name', quote_ident(polname), 'command', polcmd, 'permissive', polpermissive,
			'using', pg_get_expr(polqual, polrelid), 'check', pg_get_expr(coalesce(polwithcheck, polqual), polrelid)) ORDER BY polname)
		FROM pg_policy WHERE polrelid = c.oid
			AND EXISTS (SELECT FROM unnest(polroles) target WHERE target = 0 OR pg_has_role(` + role + `, target, 'USAGE')))`
}

// policy is a row security policy. PostgreSQL ignores an expression that is missing.
type policy struct {
	Name       string `json:"name"`
	Command    string `json:"command"`
	Permissive bool   `json:"permissive"`
	Using      string `json:"using"`
	Check      string `json:"check"`
}

// policyClause is one test that a row must pass.
type policyClause struct {
	command string
	newRow  bool // WITH CHECK instead of USING
}

var (
	insertClauses = []policyClause{{forInsert, true}}
	updateClauses = []policyClause{{forUpdate, false}, {forUpdate, true}}
	selectClauses = []policyClause{{forSelect, false}}
	deleteClauses = []policyClause{{forDelete, false}}
	readerClauses = slices.Concat(updateClauses, selectClauses, deleteClauses)
)

// expression is empty if the policy has no part in the clause.
func (p policy) expression(c policyClause) string {
	switch {
	case p.Command != forAll && p.Command != c.command:
		return ""
	case c.newRow:
		return p.Check
	}
	return p.Using
}

func alwaysTrue(expression string) bool { return expression == "true" || expression == "(1 = 1)" }

// policies are all that apply to one role. A row passes a clause if some permissive policy
// and every restrictive policy accept it.
type policies []policy

// permitEveryRow reports whether the permissive policies let the reader see and change every row.
func (ps policies) permitEveryRow() bool {
	for _, c := range readerClauses {
		if !slices.ContainsFunc(ps, func(p policy) bool { return p.Permissive && alwaysTrue(p.expression(c)) }) {
			return false
		}
	}
	return true
}

// restrictingReader returns the names of the restrictive policies that might stop the reader.
func (ps policies) restrictingReader() (names []string) {
	for _, p := range ps {
		mightRefuse := func(c policyClause) bool { return p.expression(c) != "" && !alwaysTrue(p.expression(c)) }
		if !p.Permissive && slices.ContainsFunc(readerClauses, mightRefuse) {
			names = append(names, p.Name)
		}
	}
	return names
}

// stop reports whether certainly no row passes all the clauses.
func (ps policies) stop(clauses []policyClause) bool {
	return slices.ContainsFunc(clauses, ps.refuseEveryRow)
}

func (ps policies) refuseEveryRow(c policyClause) bool {
	permitted := false
	for _, p := range ps {
		switch p.expression(c) {
		case "":
		case "false":
			if !p.Permissive {
				return true
			}
		default:
			permitted = permitted || p.Permissive
		}
	}
	return !permitted
}
