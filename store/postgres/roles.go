package postgres

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// Logins come and go, so the store's objects belong to the schema's owner, of which
// each login is a member. An index belongs to its table's owner by itself.
const (
	// setRolePrivilege is what SET ROLE needs. Before PostgreSQL 16, every membership grants it.
	setRolePrivilege = `CASE WHEN current_setting('server_version_num')::int < 160000 THEN 'MEMBER' ELSE 'SET' END`

	// setSchemaRole comes before each statement that creates an object. It lasts until the
	// transaction ends, so it works behind a pooler. It follows schema_versions, which
	// transferObjects moves last: until then, the schema's owner may lack access to other tables.
	setSchemaRole = `SELECT set_config('role', pg_get_userbyid(relowner), true) FROM pg_catalog.pg_class
		WHERE oid = to_regclass('surehook.schema_versions') AND pg_has_role(relowner, ` + setRolePrivilege + `)
		AND has_schema_privilege(relowner, relnamespace, 'CREATE')`

	// strayObjectsSQL lists the objects in schema $1 whose names match $2, and which the schema's
	// owner does not own. It lists none unless the login could still use them after a transfer.
	strayObjectsSQL = `SELECT format('ALTER %s OWNER TO %s', o.target, s.owner::regrole), o.owner::regrole::text, s.owner::regrole::text,
			pg_has_role(o.owner, 'USAGE'), o.last
		FROM (SELECT n.oid, n.nspname, CASE WHEN n.nspowner = 'pg_database_owner'::regrole THEN d.datdba ELSE n.nspowner END AS owner
			FROM pg_catalog.pg_namespace n, pg_catalog.pg_database d WHERE n.nspname = $1 AND d.datname = current_database()) s,
		LATERAL (SELECT relname AS name, relowner AS owner, format('TABLE IF EXISTS %I.%I', s.nspname, relname) AS target, relname = 'schema_versions' AS last
				FROM pg_catalog.pg_class WHERE relnamespace = s.oid AND relkind IN ('r', 'p', 'S', 'v')
			UNION ALL SELECT proname, proowner, format('FUNCTION %I.%I(%s)', s.nspname, proname, pg_get_function_identity_arguments(oid)), true
				FROM pg_catalog.pg_proc WHERE pronamespace = s.oid) o
		WHERE o.owner <> s.owner AND o.name ~ $2 AND pg_has_role(s.owner, 'USAGE') AND pg_has_role(s.owner, ` + setRolePrivilege + `)
			AND has_schema_privilege(s.owner, s.oid, 'CREATE')`
)

// strayObject is an object of the store that does not belong to the schema's owner.
type strayObject struct {
	Transfer   string // the statement that corrects it
	Role       string
	SchemaRole string
	Permitted  bool // this login may run Transfer
	// Last objects move together, after the others: enqueue runs with its owner's privileges,
	// and needs the tables and the other functions.
	Last bool
}

// transferObjects gives the schema's owner the objects that a login has created. It locks
// one table at a time, and may be interrupted. It warns of objects that it may not transfer.
func transferObjects(ctx context.Context, cfg *pgx.ConnConfig, schema string, log *slog.Logger) error {
	names, err := objectNames()
	if err != nil {
		return err
	}
	return withConnection(ctx, cfg, func(conn *pgx.Conn) error {
		objects, err := collect(ctx, conn, pgx.RowToStructByPos[strayObject], strayObjectsSQL, schema, names)
		if err != nil {
			return err
		}
		var transactions, last, remedies []string
		for _, o := range objects {
			switch {
			case !o.Permitted:
				remedies = append(remedies, fmt.Sprintf("REASSIGN OWNED BY %s TO %s", o.Role, o.SchemaRole))
			case o.Last:
				last = append(last, o.Transfer)
			default:
				transactions = append(transactions, o.Transfer)
			}
		}
		if len(remedies) > 0 {
			slices.Sort(remedies)
			log.Warn("some of Surehook's tables or functions belong to another login, so backups, retention and upgrades can fail; "+
				"start a node once with that login, or have an administrator run the statement",
				"objects", len(remedies), "statement", strings.Join(slices.Compact(remedies), "; "))
		}
		if len(last) > 0 {
			transactions = append(transactions, strings.Join(last, "; "))
		}
		for _, sql := range transactions {
			if err := execWithLockTimeout(ctx, conn, sql); err != nil {
				return err
			}
		}
		return nil
	})
}

func logTransferFailure(ctx context.Context, log *slog.Logger, err error) {
	if err != nil && ctx.Err() == nil {
		log.Warn("cannot transfer Surehook's tables to the schema's owner; retrying in an hour", "error", wrap(err))
	}
}

var createdObject = regexp.MustCompile(`CREATE (?:TABLE|SEQUENCE|FUNCTION) surehook\.(\w+)`)

// objectNames returns a pattern for the store's own objects. A schema such as public has others too.
func objectNames() (string, error) {
	names := []string{"schema_versions", "origin", workReserve, crashReserve, partitionNames}
	files, err := fs.Glob(migrations, "migrations/*.sql")
	if err != nil {
		return "", err
	}
	for _, file := range files {
		sql, err := migrations.ReadFile(file)
		if err != nil {
			return "", err
		}
		for _, match := range createdObject.FindAllSubmatch(sql, -1) {
			names = append(names, string(match[1]))
		}
	}
	return "^(" + strings.Join(names, "|") + ")$", nil
}
