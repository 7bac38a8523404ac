package cli

import (
	"strings"
	"testing"
)

func TestOutboxSchema(t *testing.T) {
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"postgres", exitOK, "CREATE INDEX surehook_outbox_pending ON surehook_outbox (id)"},
		{"MariaDB --table shop.order", exitOK, "CREATE TABLE `shop`.`order` ("},
		{"sqlite --json", exitOK, `for every tenant.\nCREATE TABLE surehook_outbox (\n  id INTEGER PRIMARY KEY AUTOINCREMENT`},
		{"postgres --table app.Events", exitOK, `--   REVOKE ALL ON "app"."Events" FROM PUBLIC, anon, authenticated`},
		{"mysql --json", exitOK, `{"sql":"-- Whoever can insert into this table can publish events for every tenant.`},
		{"oracle", exitUsage, "mysql"},
		{"postgres --table a;b", exitUsage, "the table must be a name"},
		{"sqlite --table main.outbox", exitUsage, "cannot have a schema"},
		{"", exitUsage, "missing argument DATABASE"},
	} {
		code, out, errs := run(t, nil, "", strings.Fields("outbox schema "+c.args)...)
		if code != c.code || !strings.Contains(out+errs, c.want) {
			t.Errorf("%s: exit %d, want %d and %q in\n%s%s", c.args, code, c.code, c.want, out, errs)
		}
	}
}
