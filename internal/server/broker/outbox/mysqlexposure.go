package outbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const (
	mysqlQuotedName = "`(?:[^`]|``)+`"
	mysqlGrantee    = `(PUBLIC|` + mysqlQuotedName + `)(?: |$)` // a role; a user has a host too
)

var (
	// privilegeGrant matches a line of SHOW GRANTS. Its groups are the privileges, the database, the table and the grantee.
	privilegeGrant = regexp.MustCompile(`^GRANT (.+) ON (\*|` + mysqlQuotedName + `)\.(\*|` + mysqlQuotedName + `) TO ` + mysqlGrantee)
	// roleGrant matches the grant of a role. Its groups are the role and the grantee.
	roleGrant = regexp.MustCompile(`^GRANT (` + mysqlQuotedName + `) TO ` + mysqlGrantee)
	// writesEvent matches a privilege for all columns, or for some that include event.
	writesEvent = regexp.MustCompile("(?i)(?:^|, )(?:ALL PRIVILEGES|INSERT|UPDATE)(?:,|$| \\([^)]*`event`)")
	// readsOrRemoves matches the other privileges that matter. TRUNCATE needs DROP.
	readsOrRemoves = regexp.MustCompile("(?i)(?:^|, )(?:UPDATE \\(|(?:SELECT|DELETE|DROP)(?:,|$| \\([^)]*`event`))")
	// patternPart matches one character of a database's name in a grant.
	patternPart = regexp.MustCompile(`\\?.`)
)

// checkReader implements accessChecker. MySQL has no row security.
func (c *mysqlConn) checkReader(context.Context) error { return nil }

// exposure implements accessChecker. MariaDB shows every user the grants of PUBLIC and of its roles.
// Those of the anonymous user can be seen only with access to the database mysql.
func (c *mysqlConn) exposure(ctx context.Context) (e exposure, err error) {
	var lines []string
	if err := c.query(ctx, `SHOW GRANTS`, func(values [][]byte) { lines = append(lines, string(values[0])) }); err != nil {
		// A proxy or a server without grant tables refuses the statement, but keeps the connection.
		if lost := c.conn.PingContext(ctx); lost != nil {
			return e, errors.Join(err, lost)
		}
		return e, nil
	}
	if !slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, " TO PUBLIC") }) {
		return e, nil
	}
	database := cmp.Or(c.cfg.Table.Schema, c.cfg.Name)
	roles := rolesOfPublic(lines)
	for _, line := range lines {
		grant := privilegeGrant.FindStringSubmatch(line)
		if grant == nil || !grantCovers(grant[2], grant[3], database, c.cfg.Table.Name) {
			continue
		}
		revoked := roles[grant[4]]
		if grant[4] == "PUBLIC" {
			revoked = []string{fmt.Sprintf("%s ON %s.%s", grant[1], grant[2], grant[3])}
		}
		for _, what := range revoked {
			remedy := "REVOKE " + what + " FROM PUBLIC"
			switch {
			case writesEvent.MatchString(grant[1]):
				e.writers.add("PUBLIC", remedy)
			case readsOrRemoves.MatchString(grant[1]):
				e.others.add("PUBLIC", remedy)
			}
		}
	}
	return e, nil
}

// rolesOfPublic maps each role whose privileges PUBLIC has to the roles of PUBLIC that include it.
func rolesOfPublic(lines []string) map[string][]string {
	granted := map[string][]string{}
	for _, line := range lines {
		if grant := roleGrant.FindStringSubmatch(line); grant != nil {
			granted[grant[2]] = append(granted[grant[2]], grant[1])
		}
	}
	roles := map[string][]string{}
	var visit func(role, direct string)
	visit = func(role, direct string) {
		if slices.Contains(roles[role], direct) {
			return
		}
		roles[role] = append(roles[role], direct)
		for _, included := range granted[role] {
			visit(included, direct)
		}
	}
	for _, direct := range granted["PUBLIC"] {
		visit(direct, direct)
	}
	return roles
}

// grantCovers reports whether the quoted names in a grant include a table.
func grantCovers(onDatabase, onTable, database, table string) bool {
	unquote := func(name string) string { return strings.ReplaceAll(name[1:len(name)-1], "``", "`") }
	switch {
	case onDatabase == "*":
		return true
	case onTable != "*":
		return unquote(onDatabase) == database && unquote(onTable) == table
	}
	pattern := patternPart.ReplaceAllStringFunc(unquote(onDatabase), func(part string) string {
		switch part {
		case "%":
			return ".*"
		case "_":
			return "."
		}
		return regexp.QuoteMeta(strings.TrimPrefix(part, `\`))
	})
	matched, _ := regexp.MatchString("^"+pattern+"$", database) // an invalid name matches nothing
	return matched
}
