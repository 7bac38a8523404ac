package operator_test

import (
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/testkit/clitest"
)

func TestOutboxSchema(t *testing.T) {
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"postgres", kit.ExitOK, "CREATE INDEX surehook_outbox_pending ON surehook_outbox (id)"},
		{"MariaDB --table shop.order", kit.ExitOK, "CREATE TABLE `shop`.`order` ("},
		{"sqlite --json", kit.ExitOK, `{"sql":"CREATE TABLE surehook_outbox (\n  id INTEGER PRIMARY KEY AUTOINCREMENT`},
		{"postgres --table app.Events", kit.ExitOK, `REVOKE ALL ON "app"."Events" FROM PUBLIC`},
		{"oracle", kit.ExitUsage, "mysql"},
		{"postgres --table a;b", kit.ExitUsage, "the table must be a name"},
		{"sqlite --table main.outbox", kit.ExitUsage, "cannot have a schema"},
		{"", kit.ExitUsage, "missing argument DATABASE"},
	} {
		code, out, errs := clitest.Run(t, nil, "", strings.Fields("outbox schema "+c.args)...)
		if code != c.code || !strings.Contains(out+errs, c.want) {
			t.Errorf("%s: exit %d, want %d and %q in\n%s%s", c.args, code, c.code, c.want, out, errs)
		}
	}
}
