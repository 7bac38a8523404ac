package endpoints_test

import (
	"testing"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/testkit/clitest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestATestCarriesEventHeaders(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewApplyFixture(t, dsn)
		receiver := receivertest.New(t, nil)
		f.Run("uid,tenant_id,url\n1,acme,"+receiver.URL, "", 0)
		test := "endpoints test " + f.Endpoint("acme", "1").ID + " --type a.b "
		expect := func(flags, want string) {
			t.Helper()
			before := len(receiver.Requests())
			f.Command(test+flags, 0)
			if got := receiver.Wait(t, before+1)[before].Get("X-Shop"); got != want {
				t.Errorf("%q: want X-Shop %q, got %q", flags, want, got)
			}
		}
		f.Command("event-types put a.b --example-header X-Shop:example", 0, "X-Shop: example")
		f.Command("event-types put a.b --description kept", 0)
		expect("", "example")
		expect("--data {}", "example")
		expect("--header X-Shop:own", "own")
		f.Command(test+"--header Authorization:x", kit.ExitUsage, "headers.Authorization")
		f.Command("event-types put a.b --example-header Authorization:x", kit.ExitUsage, "example_headers.Authorization")

		exported, _ := f.Command("export", 0)
		f.Command("event-types put a.b --example-header=", 0)
		expect("", "")
		f.Apply(exported, "", 0, "example_headers")
		expect("", "example")
	})
}
