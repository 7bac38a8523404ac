package operator

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/server/broker/outbox"
	"github.com/surehook/surehook/internal/source"
)

// OutboxCmd returns the outbox command.
func OutboxCmd(c *kit.CLI) *cobra.Command {
	parent := &cobra.Command{Use: "outbox", Short: "Set up the outbox table in an application's database", RunE: kit.Group}
	var table string
	schema := &cobra.Command{
		Use:   "schema DATABASE",
		Short: "Print the SQL that creates the outbox table",
		Long: `Print the SQL that creates the outbox table, for your application's own migration.
DATABASE is postgres, mysql (also for MariaDB) or sqlite. It needs no running server.
Then give the database's URL to serve, with --outbox or in the sources file.
On PostgreSQL, the SQL also revokes the access of PUBLIC and of a data API's users.

To publish, insert a row whose event column has the JSON of POST /v1/events:

  INSERT INTO surehook_outbox (event)
  VALUES ('{"tenant_id":"acme","type":"order.paid","data":{"total":42}}');`,
		Example: "  surehook outbox schema postgres\n  surehook outbox schema mysql --table billing_outbox",
		Args:    kit.Exactly("DATABASE"),
		RunE: func(_ *cobra.Command, args []string) error {
			database, err := parse.Choice(args[0], source.Postgres, "postgresql", source.MySQL, "mariadb", source.SQLite)
			if err != nil {
				return kit.Usage("DATABASE %s", err)
			}
			sql, err := outbox.Schema(source.DatabaseNames[database], table)
			if err != nil {
				return kit.Usage("%s", err)
			}
			if c.JSON {
				return c.Out.Value(map[string]string{"sql": sql})
			}
			_, err = io.WriteString(c.Out.W, sql)
			return err
		},
	}
	schema.Flags().StringVar(&table, "table", source.DefaultTable, "name of the table, optionally after a schema and a dot")
	parent.AddCommand(schema)
	return parent
}
