package outbox

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"
)

const mysqlQuotedName = "`(?:[^`]|``)+`"

var (
	// publicGrant matches a line of SHOW GRANTS. Its groups are the privileges, the database and the table.
	publicGrant = regexp.MustCompile(`^GRANT (.+) ON (\*|` + mysqlQuotedName + `)\.(\*|` + mysqlQuotedName + `) TO PUBLIC\b`)
	// writesEvent matches a privilege for all columns, or for some that include event.
	writesEvent = regexp.MustCompile("(?i)(?:^|, )(?:ALL PRIVILEGES|INSERT|UPDATE)(?:,|$| \\([^)]*`event`)")
	// patternPart matches one character of a database's name in a grant.
	patternPart = regexp.MustCompile(`\\?.`)
)

// checkReader implements accessChecker. MySQL has no row security.
func (c *mysqlConn) checkReader(context.Context) error { return nil }

// checkWriters implements accessChecker. MariaDB shows every user the grants of PUBLIC.
// Those of the anonymous user can be seen only with access to the database mysql.
func (c *mysqlConn) checkWriters(ctx context.Context) (e exposure, err error) {
	database := cmp.Or(c.cfg.Table.Schema, c.cfg.Name)
	// A proxy or a server without grant tables refuses this. The next statement reports a lost connection.
	_ = c.query(ctx, `SHOW GRANTS`, func(values [][]byte) {
		grant := publicGrant.FindStringSubmatch(string(values[0]))
		if grant == nil || !writesEvent.MatchString(grant[1]) {
			return
		}
		if grantCovers(grant[2], grant[3], database, c.cfg.Table.Name) {
			e.add("PUBLIC", fmt.Sprintf("REVOKE %s ON %s.%s FROM PUBLIC", grant[1], grant[2], grant[3]))
		}
	})
	return e, ctx.Err()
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
